using System.Text.RegularExpressions;

namespace Raft.Tests.Architecture;

/// <summary>Finds the fields (<c>_likeThis</c>) that source code assigns, including in initializers.</summary>
/// <remarks>
/// The analysis is purely textual. It does not detect assignments that a method makes through a reference passed to it.
/// </remarks>
internal static partial class FieldAssignments
{
    /// <summary>Returns the distinct names of the assigned fields, sorted.</summary>
    public static IReadOnlyList<string> In(IEnumerable<string> lines)
    {
        var code = string.Join('\n', lines.Select(static line => Comment().Replace(line, string.Empty)));
        var names = Single().Matches(code).Select(static match => match.Groups["name"].Value);
        var deconstructed = Tuple().Matches(code)
            .SelectMany(static match => Name().Matches(match.Groups["targets"].Value))
            .Select(static match => match.Value);
        return [.. names.Concat(deconstructed).Distinct().Order(StringComparer.Ordinal)];
    }

    [GeneratedRegex(@"^\s*//.*| // .*")]
    private static partial Regex Comment();

    // Matches simple and compound assignment, increment, decrement, and use as an out or ref argument.
    [GeneratedRegex(
        @"(?<![\w.])(?<name>_[a-z]\w*)\s*(?:(?:[-+*/%&|^]|\?\?|<<|>>)?=(?![=>])|\+\+|--)"
        + @"|(?:\+\+|--|\b(?:out|ref)\s+)(?<name>_[a-z]\w*)(?![\w.])")]
    private static partial Regex Single();

    [GeneratedRegex(@"\((?<targets>[^()]*,[^()]*)\)\s*=(?![=>])")]
    private static partial Regex Tuple();

    [GeneratedRegex(@"(?<![\w.])_[a-z]\w*(?![\w.\[(])")]
    private static partial Regex Name();
}
