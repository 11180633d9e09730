using System.Text.RegularExpressions;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Tests.Documentation;

namespace Raft.Tests.Actors.Protocol.Stored;

public sealed partial class StoredFormatsTests
{
    // These formats exist only on the network.
    private static readonly string[] Transient =
        ["RequestFormat.cs", "ReplyFormat.cs", "KeyValueQuery.cs", "KeyValueQueryResult.cs"];

    private static IEnumerable<string> ProductFiles =>
        RepositoryFiles.Code.Where(static file => file.Split('/') is ["Raft.Actors" or "Raft.Host" or "src", ..]);

    [Fact]
    public void No_stored_format_has_a_version_outside_the_table()
    {
        var versions =
            from file in ProductFiles
            where !Transient.Contains(Path.GetFileName(file))
            from line in RepositoryFiles.Lines(file)
            where OwnVersion().IsMatch(line)
            select $"{file}: {line.Trim()}";

        Assert.Empty(versions);
    }

    [Theory]
    [InlineData("private const byte Version = 5;", true)]
    [InlineData("public const int EntryFormat = 5;", true)]
    [InlineData("private static ReadOnlySpan<byte> Magic => \"RAFTSEG2\"u8;", true)]
    [InlineData("private static ReadOnlySpan<byte> Magic => \"RAFTBKUP\\u0004\"u8;", true)]
    [InlineData("private static ReadOnlySpan<byte> Signature => \"rows/4\\n\"u8;", true)]
    [InlineData("private static readonly byte[] Magic = [.. \"RAFTZSTD\"u8, StoredFormats.StoredObject.Written];", false)]
    public void Version_outside_the_table_is_detected(string line, bool isVersion) =>
        Assert.Equal(isVersion, OwnVersion().IsMatch(line));

    [Fact]
    public void Each_explicit_version_of_the_table_is_the_one_that_the_code_uses()
    {
        var code = string.Join('\n', ProductFiles.SelectMany(RepositoryFiles.Lines));

        var unused = typeof(StoredFormats).GetFields()
            .Where(static row => row.GetValue(null) is StoredFormat { IsImplicit: false })
            .Select(static row => row.Name)
            .Where(name => !code.Contains($"StoredFormats.{name}.Written", StringComparison.Ordinal));

        Assert.Empty(unused);
    }

    [Fact]
    public void Each_format_reads_what_it_writes_and_refuses_other_versions_with_a_remedy() =>
        Assert.All(StoredFormats.All, static format =>
        {
            format.Check(format.WrittenAt(1));
            format.Check(format.WrittenAt(int.MaxValue));
            var later = Assert.Throws<MalformedMessageException>(() => format.Check(format.Newest + 1));
            var earlier = Assert.Throws<MalformedMessageException>(() => format.Check(format.Oldest - 1));

            Assert.EndsWith("Run the version that wrote it, or a later one", later.Message, StringComparison.Ordinal);
            Assert.EndsWith(JournalFormat.EarlierFormatRemedy, earlier.Message, StringComparison.Ordinal);
        });

    [GeneratedRegex("""const (byte|int) \w*(Version|Format) = \d|(Magic|Signature) =>? .*"[^"]*\d[^"]*"u8""")]
    private static partial Regex OwnVersion();
}
