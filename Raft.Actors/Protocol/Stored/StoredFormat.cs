using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>One row of <see cref="StoredFormats"/>: the versions of a format that this release reads and writes.</summary>
/// <param name="name">Names an instance of the format in an error, such as "a snapshot".</param>
/// <param name="oldest">The oldest version that is read.</param>
/// <param name="written">The version that a group writes at level 1, 2 and so on. The last holds for all later levels.</param>
internal sealed class StoredFormat(string name, byte oldest, params byte[] written)
{
    /// <summary>The words by which every release refuses newer data. Operators search their logs for them.</summary>
    public const string FromLaterVersion = "was written by a later version of RaftAkka";

    public string Name => name;

    public byte Oldest => oldest;

    /// <summary>The newest version that is read, which a group at the newest level writes.</summary>
    public byte Newest { get; } = written[^1];

    /// <summary>The version to write, for a format that is the same at every level.</summary>
    public byte Written => written.Length == 1
        ? Newest
        : throw new InvalidOperationException($"the format of {name} depends on the group's level; call {nameof(WrittenAt)}");

    /// <summary>
    /// Whether the data does not state its version. A later version then needs a mark that makes this release refuse it.
    /// </summary>
    public bool IsImplicit { get; init; }

    public byte WrittenAt(int level) => written[Math.Min(level, written.Length) - 1];

    public bool IsReadable(long version) => version >= oldest && version <= Newest;

    /// <summary>Refuses a version that this release does not read.</summary>
    /// <exception cref="MalformedMessageException">The version is too old or too new.</exception>
    public void Check(long version)
    {
        if (!IsReadable(version))
        {
            throw new MalformedMessageException(DescribeRefusal(version));
        }
    }

    /// <summary>Explains why a version is not <see cref="IsReadable"/>, and names the remedy.</summary>
    public string DescribeRefusal(long version)
    {
        var readable = oldest == Newest ? $"format {Newest}" : $"formats {oldest} to {Newest}";
        return version > Newest
            ? $"{name} in format {version} {FromLaterVersion}; this version reads {readable}. "
                + "Run the version that wrote it, or a later one"
            : $"{name} in format {version} was written by an earlier version of RaftAkka; this version reads {readable}. "
                + JournalFormat.EarlierFormatRemedy;
    }

    /// <inheritdoc />
    public override string ToString() => name;
}
