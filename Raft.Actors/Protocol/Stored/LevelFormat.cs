using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>
/// Stores a group's level with its command version, as one number with the levels above the first in its upper half. At the first
/// level that number is the version, as it was before <see cref="GroupLevel.Stated"/>.
/// </summary>
internal static class LevelFormat
{
    private const int VersionBits = 32;

    public static void Write(ref WireWriter writer, int level, int version) =>
        writer.Index(((long)(level - GroupLevel.First) << VersionBits) | (uint)version);

    /// <exception cref="MalformedMessageException">A number is out of range.</exception>
    public static (int Level, int Version) Read(ref WireReader reader)
    {
        var number = reader.Index();
        var (level, version) = (GroupLevel.First + (int)(number >> VersionBits), (int)number);
        return level >= GroupLevel.First && version >= 0
            ? (level, version)
            : throw new MalformedMessageException($"{number} is not a level with a command version");
    }
}
