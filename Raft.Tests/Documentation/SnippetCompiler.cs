using System.Globalization;
using System.Text;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Raft.Tests.Documentation;

/// <summary>A C# block of a Markdown page, with the number of its first line.</summary>
internal sealed record Snippet(string Page, int Line, string Code);

/// <summary>
/// Compiles snippets as an assembly that no package shares its internals with. Each page becomes a namespace with the page's
/// types. Each snippet becomes a class with its methods, and with one more method for its statements.
/// </summary>
internal static class SnippetCompiler
{
    public const string ContextFile = "Raft.Tests/Documentation/SnippetContext.txt";

    private const string PageMarker = "// page: ";

    // Other pages continue the examples of these, so their types are in the outer namespace.
    private static readonly string[] IntroductoryPages = ["README.md", "docs/guide/state-machines.md"];

    // The previews' opt-in, and what a fragment leaves unused.
    private static readonly string[] Tolerated = ["CS0219", "CS0649", "CS1701", "CS1998", "CS9113"];

    private static readonly List<MetadataReference> References = FindReferences();

    /// <summary>Returns the errors and warnings, each with its page and line.</summary>
    public static List<string> FindErrors(IReadOnlyList<Snippet> snippets)
    {
        var sections = string.Join('\n', RepositoryFiles.Lines(ContextFile)).Split($"\n{PageMarker}");
        var contexts = sections.Skip(1)
            .Select(static section => section.Split('\n', 2))
            .ToDictionary(static section => section[0], static section => section[1]);
        var sources = snippets.Select(snippet => Expand(snippet, contexts.GetValueOrDefault(snippet.Page)))
            .Concat(snippets.Select(static snippet => snippet.Page).Distinct().Where(contexts.ContainsKey)
                .Select(page => $"namespace {NamespaceOf(page)};\n{contexts[page]}"))
            .Append(sections[0]);
        var options = new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary)
            .WithNullableContextOptions(NullableContextOptions.Enable)
            .WithSpecificDiagnosticOptions(Tolerated.Select(static id => KeyValuePair.Create(id, ReportDiagnostic.Suppress)));
        var trees = sources.Select(static source => CSharpSyntaxTree.ParseText(source, path: ContextFile));
        return
        [
            .. CSharpCompilation.Create("Snippets", trees, References, options).GetDiagnostics()
                .Where(static diagnostic => diagnostic.Severity >= DiagnosticSeverity.Warning)
                .Select(Describe),
        ];
    }

    private static string Expand(Snippet snippet, string? context)
    {
        var unit = SyntaxFactory.ParseCompilationUnit(snippet.Code);
        var members = unit.Members.ToLookup(static member => member switch
        {
            BaseTypeDeclarationSyntax or DelegateDeclarationSyntax or BaseNamespaceDeclarationSyntax => Place.Namespace,
            GlobalStatementSyntax { Statement: LocalFunctionStatementSyntax method } when IsMember(method) => Place.Class,
            GlobalStatementSyntax => Place.Method,
            _ => Place.Class,
        });
        var baseClass = context?.Contains("class Page", StringComparison.Ordinal) == true ? ": Page" : string.Empty;
        var scope = IntroductoryPages.Contains(snippet.Page) ? "Docs" : NamespaceOf(snippet.Page);

        // The parser attaches what it cannot place to the nearest token, so no text is lost.
        return $$"""
            {{(unit.AttributeLists.Count > 0 ? $"using {NamespaceOf(snippet.Page)};" : null)}}
            {{Quote(unit.AttributeLists)}}
            namespace {{scope}} { {{Quote(unit.Usings)}} {{Quote(members[Place.Namespace])}} }
            namespace {{NamespaceOf(snippet.Page)}}
            {
                {{Quote(unit.Usings)}}
                internal sealed class Line{{snippet.Line}} {{baseClass}}
                {
                    {{Quote(members[Place.Class])}}
                    private async Task RunAsync() { {{Quote(members[Place.Method])}} {{unit.EndOfFileToken.ToFullString()}}
                    }
                }
            }
            """;

        string Quote(IEnumerable<SyntaxNode> nodes)
        {
            var text = new StringBuilder();
            foreach (var node in nodes)
            {
                var line = snippet.Line + snippet.Code.AsSpan(0, node.FullSpan.Start).Count('\n');
                text.Append(CultureInfo.InvariantCulture, $"\n#line {line} \"{snippet.Page}\"\n{node.ToFullString()}\n");
            }

            return text.ToString();
        }
    }

    private static bool IsMember(LocalFunctionStatementSyntax method) =>
        method.Modifiers.Any(static modifier => SyntaxFacts.IsAccessibilityModifier(modifier.Kind()));

    private static string NamespaceOf(string page) =>
        $"Docs.{string.Concat(page.Select(static character => char.IsAsciiLetterOrDigit(character) ? character : '_'))}";

    private static string Describe(Diagnostic diagnostic)
    {
        var span = diagnostic.Location.GetMappedLineSpan();
        var message = diagnostic.GetMessage(CultureInfo.InvariantCulture);
        return $"{span.Path}:{span.StartLinePosition.Line + 1}: {diagnostic.Id}: {message}";
    }

    /// <summary>Returns the assemblies of this process, except those of our projects that are not packages.</summary>
    private static List<MetadataReference> FindReferences()
    {
        var packages = string.Join('\n', RepositoryFiles.Lines("src/Packages.slnf"));
        return
        [
            .. from path in ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
               let name = Path.GetFileNameWithoutExtension(path)
               where !name.StartsWith("Raft", StringComparison.OrdinalIgnoreCase)
                   || packages.Contains($"/{name}.csproj", StringComparison.Ordinal)
               select MetadataReference.CreateFromFile(path),
        ];
    }

    private enum Place
    {
        Namespace,
        Class,
        Method,
    }
}
