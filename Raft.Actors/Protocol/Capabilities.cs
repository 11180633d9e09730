using System.Collections.Frozen;
using System.IO.Hashing;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;

namespace Raft.Actors.Protocol;

/// <summary>
/// The entry kinds, types and state machine version that a server supports. It announces them to the leader, which rejects
/// commands that a voter is known not to support. Types are announced as hashes of their names, so that even a long list fits
/// easily in one frame.
/// </summary>
internal sealed class Capabilities
{
    /// <summary>
    /// The maximum number of types that a server may announce (256 KiB of hashes). <see cref="Payloads.PayloadCodec"/>
    /// rejects a longer list of types. A larger announcement is rejected too, because only a faulty server would send one.
    /// </summary>
    internal const int MaxTypes = 32 * 1024;

    private readonly FrozenSet<ulong> _types;

    internal Capabilities(string software, byte highestEntryKind, ImmutableArray<ulong> types, int stateMachineVersion = 0)
    {
        Software = software;
        HighestEntryKind = highestEntryKind;
        Types = types;
        StateMachineVersion = stateMachineVersion;
        _types = types.ToFrozenSet();
        var versions = Encoding.UTF8.GetBytes($"{software}\n{highestEntryKind}\n{stateMachineVersion}\n");
        Digest = Hash([.. versions, .. MemoryMarshal.AsBytes(types.AsSpan())]);
    }

    /// <summary>The version of the RaftAkka library that the server runs.</summary>
    public string Software { get; }

    /// <summary>The highest log entry kind that the server supports.</summary>
    public byte HighestEntryKind { get; }

    /// <summary>The hashes of the names of all supported types, in ascending order.</summary>
    public ImmutableArray<ulong> Types { get; }

    /// <summary>
    /// The command version that the server's state machine supports (<see cref="IVersionedStateMachine"/>); 0 if
    /// it is unversioned or has not been created yet.
    /// </summary>
    public int StateMachineVersion { get; }

    /// <summary>A hash of all capabilities. Servers with the same capabilities have the same digest.</summary>
    public ulong Digest { get; }

    /// <summary>Returns whether the server can deserialize the type with the given hash.</summary>
    public bool SupportsType(ulong type) => _types.Contains(type);

    /// <summary>The version of the library in this process, including the commit that it was built from.</summary>
    internal static string LocalVersion { get; } =
        typeof(Capabilities).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
            ?? "unknown";

    /// <summary>Returns a copy with a different state machine version.</summary>
    internal Capabilities With(int stateMachineVersion) => new(Software, HighestEntryKind, Types, stateMachineVersion);

    /// <summary>Hashes a name in the same way in every process and release. Stored data depends on the result.</summary>
    internal static ulong Hash(ReadOnlySpan<byte> name) => XxHash3.HashToUInt64(name);
}
