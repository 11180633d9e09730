using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Rows;

namespace Raft.Tables.Releases;

/// <summary>
/// The <i>stamp</i> of a state: a row that records which build of the application last wrote to it, and how far that build's
/// backfill has come. A replica compares it with its own build to learn which writes it must check. Because the stamp is a row, a
/// snapshot or a backup carries it along with the data that it describes.
/// </summary>
/// <param name="Build">Identifies the application's code and its declarations.</param>
/// <param name="Version">The group's command version at that write.</param>
internal sealed record WriterStamp(ulong Build, int Version)
{
    /// <summary>The number of builds that <see cref="ServedBuilds"/> remembers.</summary>
    public const int MaxServedBuilds = 16;

    /// <summary>
    /// Whether that build can use all rows, and the stored index entries are those that it computes. A server that starts with
    /// that build then skips the check of the rows.
    /// </summary>
    public bool IsVerified { get; init; }

    /// <summary>The latest builds that have led as ready servers, oldest first. Deploying one again is a rollback.</summary>
    public ImmutableArray<ulong> ServedBuilds { get; init; } = [];

    /// <summary>
    /// The indexes whose stored entries are complete. The key is an index's ID, and the value is the build that gave the index
    /// its present order. An index is removed when a build writes that does not declare it, or that computes other entries for
    /// it.
    /// </summary>
    public ImmutableSortedDictionary<ulong, ulong> CompleteIndexes { get; init; } = ImmutableSortedDictionary<ulong, ulong>.Empty;

    /// <summary>The version up to which all rows of the tables have passed their migrations.</summary>
    public int MigratedTo { get; init; }

    /// <summary>The key at which the backfill continues; null if it has ended.</summary>
    public byte[]? BackfillFrom { get; init; } = [];

    /// <summary>The number of rows that the backfill has passed in the table of that key.</summary>
    public long BackfilledRows { get; init; }

    /// <summary>Whether the backfill has skipped a row that the build could not use, so that it must run again.</summary>
    public bool HasSkippedRows { get; init; }

    /// <summary>The bytes by which 1,000 rows grow in that build's pending migrations; known once it is verified.</summary>
    public long MigrationGrowth { get; init; }

    private static ReadOnlySpan<byte> Key => [(byte)RowKind.Writer];

    /// <summary>Returns a state's stamp; null if nothing was written yet.</summary>
    public static WriterStamp? Read(IRowReader rows) => rows.Seek(Key, SeekMode.At) is { } row ? Decode(row.Value) : null;

    public static WriterStamp Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        return new WriterStamp(reader.Hash(), reader.Int())
        {
            IsVerified = reader.Bool(),
            ServedBuilds = ReadBuilds(ref reader),
            CompleteIndexes = ReadIndexes(ref reader),
            MigratedTo = reader.Int(),
            BackfilledRows = reader.Index(),
            HasSkippedRows = reader.Bool(),
            MigrationGrowth = reader.Signed(),
            BackfillFrom = reader.Bool() ? reader.Bytes().ToArray() : null,
        };
    }

    /// <summary>Returns this stamp with some builds as the latest that have served.</summary>
    public WriterStamp WithServed(ImmutableArray<ulong> builds) =>
        this with { ServedBuilds = [.. ServedBuilds.RemoveRange(builds).AddRange(builds).TakeLast(MaxServedBuilds)] };

    public StoredRow ToRow()
    {
        var writer = new WireWriter(128);
        writer.Hash(Build);
        writer.Index(Version);
        writer.Bool(IsVerified);
        writer.Index(ServedBuilds.Length);
        foreach (var build in ServedBuilds)
        {
            writer.Hash(build);
        }

        writer.Index(CompleteIndexes.Count);
        foreach (var (index, build) in CompleteIndexes)
        {
            writer.Hash(index);
            writer.Hash(build);
        }

        writer.Index(MigratedTo);
        writer.Index(BackfilledRows);
        writer.Bool(HasSkippedRows);
        writer.Signed(MigrationGrowth);
        writer.Bool(BackfillFrom is not null);
        if (BackfillFrom is not null)
        {
            writer.Bytes(BackfillFrom);
        }

        return StoredRow.Of(Key, writer.ToArray());
    }

    private static ImmutableSortedDictionary<ulong, ulong> ReadIndexes(ref WireReader reader)
    {
        var indexes = ImmutableSortedDictionary<ulong, ulong>.Empty;
        for (var remaining = reader.Count(2 * sizeof(ulong)); remaining > 0; remaining--)
        {
            indexes = indexes.SetItem(reader.Hash(), reader.Hash());
        }

        return indexes;
    }

    private static ImmutableArray<ulong> ReadBuilds(ref WireReader reader)
    {
        var builds = new ulong[reader.Count(sizeof(ulong))];
        for (var i = 0; i < builds.Length; i++)
        {
            builds[i] = reader.Hash();
        }

        return [.. builds];
    }
}
