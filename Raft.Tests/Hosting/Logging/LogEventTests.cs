using System.Globalization;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Raft.Hosting;
using Raft.Tests.Documentation;

namespace Raft.Tests.Hosting.Logging;

/// <summary>Compares the list of event ids with the messages that the libraries log through Akka.NET.</summary>
public sealed class LogEventTests
{
    private const string Catalog = "src/Raft.Hosting/Logging/events.txt";
    private const string NextId = "# Next id: ";

    private static readonly string[] Methods = ["Debug", "Info", "Warning", "Error", "Log"];

    [Fact]
    public void Every_log_message_has_a_listed_id_and_no_id_is_lost()
    {
        var path = Path.Combine(RepositoryFiles.Root, Catalog);
        var lines = File.ReadAllLines(path);
        var nextIdLine = Array.FindIndex(lines, static line => line.StartsWith(NextId, StringComparison.Ordinal));
        var nextId = int.Parse(lines[nextIdLine][NextId.Length..], CultureInfo.InvariantCulture);
        var listed = LogEvents.Parse(File.ReadAllText(path)).ToList();
        var logged = RepositoryFiles.Code.Where(IsLibrary).Order(StringComparer.Ordinal).SelectMany(TemplatesIn).ToList();

        var added = logged.Except(listed.Select(static one => one.Template)).ToList();
        var lost = listed.FindAll(one => !logged.Contains(one.Template));

        var news = string.Join('\n', added);
        var ids = listed.Select(static one => one.Id).Append(nextId).ToList();
        Assert.Equal(ids.Distinct().Order(), ids);
        Assert.True(lost.Count == 0, $"In {Catalog}, reword or delete:\n{string.Join('\n', lost)}\nNew in the code:\n{news}");
        if (Environment.GetEnvironmentVariable("RAFT_APPROVE_API") == "1")
        {
            lines[nextIdLine] = $"{NextId}{nextId + added.Count}";
            File.WriteAllLines(path, lines.Concat(added.Select((template, offset) => $"{nextId + offset} {template}")));
            return;
        }

        Assert.True(added.Count == 0, $"Run this test with RAFT_APPROVE_API=1 to assign ids to:\n{news}");
    }

    private static bool IsLibrary(string file) => file.Split('/') is ["Raft.Actors", ..] or ["src", not "Raft.TestKit", ..];

    private static IEnumerable<string> TemplatesIn(string file)
    {
        var source = string.Join('\n', RepositoryFiles.Lines(file));
        if (!Methods.Any(method => source.Contains($".{method}(", StringComparison.Ordinal)))
        {
            return [];
        }

        return CSharpSyntaxTree.ParseText(source).GetRoot().DescendantNodes().OfType<InvocationExpressionSyntax>()
            .Where(static call => Methods.Contains(call.Expression.GetLastToken().Text))
            .SelectMany(static call => call.ArgumentList.Arguments
                .Select(static argument => ConstantsOf(argument.Expression))
                .FirstOrDefault(static constants => constants.Length > 0, []));
    }

    private static string[] ConstantsOf(ExpressionSyntax expression) => expression switch
    {
        LiteralExpressionSyntax { Token.Value: string text } => [text],
        ParenthesizedExpressionSyntax inner => ConstantsOf(inner.Expression),
        ConditionalExpressionSyntax choice => [.. ConstantsOf(choice.WhenTrue), .. ConstantsOf(choice.WhenFalse)],
        BinaryExpressionSyntax sum => [.. ConstantsOf(sum.Left).SelectMany(_ => ConstantsOf(sum.Right), string.Concat)],
        _ => [],
    };
}
