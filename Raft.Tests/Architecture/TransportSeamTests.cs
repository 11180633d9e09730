using System.Reflection;
using System.Text.RegularExpressions;

namespace Raft.Tests.Architecture;

/// <summary>Tests that the transport stays behind <see cref="IRemoting"/> (docs/internals/transport.md).</summary>
public sealed class TransportSeamTests
{
    private static readonly string[] Core = ["Protocol", "Storage", "StateMachine", "Replication", "Node"];

    [Fact]
    public void Core_uses_no_type_of_the_transport()
    {
        var uses = FolderReferences.Of(Assembly.Load("Raft.Actors"))
            .Where(static reference => LayerOf(reference.To) == "Transport")
            .ToList();

        Assert.NotEmpty(uses);
        Assert.Empty(uses.Where(static use => Core.Contains(LayerOf(use.From))).Select(static use => use.Reason));
    }

    // The compiled references include neither constants nor the types of other assemblies.
    [Theory]
    [InlineData(@"\bAkka\.Remote\b")]
    [InlineData(@"\bTransport\b")]
    public void Core_names_no_namespace_of_the_remoting(string pattern)
    {
        var files = FilesThatName(pattern, "Raft.Actors").ToList();

        Assert.NotEmpty(files);
        Assert.DoesNotContain(files, static path => Core.Contains(LayerOf(path)));
    }

    [Fact]
    public void Classic_remoting_is_named_only_where_it_is_selected()
    {
        var files = LayerTests.Libraries.Append("Raft.Commands").Append("Raft.Host")
            .SelectMany(static project => FilesThatName(@"\bClassic\b", project))
            .Where(static path => !path.StartsWith("Transport/Classic/", StringComparison.Ordinal));

        Assert.Equal(["Transport/Remoting.cs"], files);
    }

    private static IEnumerable<string> FilesThatName(string pattern, string project) =>
        from file in SourceFiles.Of(project)
        where file.Lines.Any(line => Regex.IsMatch(WithoutCommentsAndStrings(line), pattern))
        select file.Path;

    private static string WithoutCommentsAndStrings(string line) => Regex.Replace(line, "//.*|\".*\"", string.Empty);

    private static string LayerOf(string path) => path.Split('/')[0];
}
