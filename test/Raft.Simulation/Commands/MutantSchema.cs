using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace Raft.Simulation.Commands;

/// <summary>
/// Weaves all mutations into the source at once, each behind a switch, so that the library is compiled only once (Untch, Offutt
/// and Harrold, "Mutation analysis using mutant schemata", 1993).
/// </summary>
internal static class MutantSchema
{
    /// <summary>The switch, which is added to Raft.Actors. A mutation that needs a field keeps it in the table.</summary>
    public const string SwitchSource = """
        public static class ActiveMutation
        {
            public static int Number = -1;
            public static readonly System.Runtime.CompilerServices.ConditionalWeakTable<object, object> Fields = new();
        }
        """;

    private const string Switch = "global::ActiveMutation.Number";

    /// <summary>Switches a mutation on in this process, or all of them off for null.</summary>
    public static void Activate(Mutation? mutation)
    {
        var type = typeof(RaftClient).Assembly.GetType("ActiveMutation")
            ?? throw new UsageException("this build has no mutations; run the command 'mutations'");
        type.GetField("Number")!.SetValue(null, mutation?.Number ?? -1);
    }

    /// <summary>Returns a file's source in which each mutated member has one body per mutation, and its original.</summary>
    /// <exception cref="InvalidOperationException">A mutation does not match the source.</exception>
    public static string Weave(string source, IEnumerable<Mutation> mutations)
    {
        var root = CSharpSyntaxTree.ParseText(source).GetRoot();
        var changes = mutations.Select(mutation => Locate(root, source, mutation))
            .GroupBy(static variant => variant.Body)
            .Select(static variants => Combine(variants.Key, variants));
        return SourceText.From(source).WithChanges(changes).ToString();
    }

    private static Variant Locate(SyntaxNode root, string source, Mutation mutation)
    {
        if (source.Split(mutation.Original) is not [var before, _])
        {
            throw new InvalidOperationException(
                $"'{mutation.Name}': the text does not occur exactly once in {mutation.File}; update the mutation");
        }

        // The quoted text may include some of the member's signature, to be unique.
        var prefix = mutation.Original.AsSpan().CommonPrefixLength(mutation.Replacement);
        var suffix = Enumerable.Zip(mutation.Original[prefix..].Reverse(), mutation.Replacement[prefix..].Reverse())
            .TakeWhile(static pair => pair.First == pair.Second).Count();
        var changed = new TextSpan(before.Length + prefix, mutation.Original.Length - prefix - suffix);
        var body = root.DescendantNodes().FirstOrDefault(node => IsBody(node) && node.Span.Contains(changed))
            ?? throw new InvalidOperationException(
                $"'{mutation.Name}': the change cannot be switched at run time; keep it within the body of one member");
        var text = source[body.SpanStart..changed.Start]
            + mutation.Replacement[prefix..^suffix]
            + source[changed.End..body.Span.End];
        return new Variant(mutation.Number, body, text);
    }

    private static bool IsBody(SyntaxNode node) => node is BlockSyntax || node.Parent is ArrowExpressionClauseSyntax;

    private static TextChange Combine(SyntaxNode body, IEnumerable<Variant> variants)
    {
        if (body.Parent is not ArrowExpressionClauseSyntax arrow)
        {
            return new TextChange(body.Span, ToBlock(body, variants));
        }

        if (ReturnsNothing(arrow.Parent!))
        {
            return new TextChange(TextSpan.FromBounds(arrow.SpanStart, arrow.Parent!.Span.End), ToBlock(body, variants));
        }

        var arms = variants.Select(static variant => $"{variant.Number} => {variant.Text}, ");
        return new TextChange(body.Span, $"{Switch} switch {{ {string.Concat(arms)}_ => {body} }}");
    }

    private static string ToBlock(SyntaxNode body, IEnumerable<Variant> variants)
    {
        var branches = variants.Select(static variant => $"if ({Switch} == {variant.Number}) {{ {variant.Text}; }} else ");
        return $"{{ {string.Concat(branches)}{{ {body}; }} }}";
    }

    private static bool ReturnsNothing(SyntaxNode member) => member switch
    {
        MethodDeclarationSyntax method when method.Modifiers.Any(SyntaxKind.AsyncKeyword) =>
            method.ReturnType is not GenericNameSyntax,
        MethodDeclarationSyntax method => method.ReturnType.ToString() == "void",
        AccessorDeclarationSyntax accessor => !accessor.IsKind(SyntaxKind.GetAccessorDeclaration),
        _ => member is ConstructorDeclarationSyntax,
    };

    private sealed record Variant(int Number, SyntaxNode Body, string Text);
}
