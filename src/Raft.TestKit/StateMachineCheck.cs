using System.Security.Cryptography;
using System.Text;
using Raft.Actors.Storage.Snapshots;
using Raft.TestKit.Checking;

namespace Raft.TestKit;

/// <summary>
/// Checks that a low-level state machine is deterministic, that its snapshots contain its whole state, and that it never
/// throws. A check takes milliseconds and needs no Raft group.
/// </summary>
/// <param name="factory">Creates an empty state machine, as for a new server.</param>
/// <remarks>
/// The same commands are applied to several instances: one at a time; in batches, slightly later and on another thread with
/// another culture, as on a different server; and with snapshots taken and restored in between. Command results, query
/// results, fields and snapshots must be identical, as must the bytes of an <see cref="ICanonicalSnapshot"/>.
/// <para>An <see cref="IDurableStateMachine"/> gets other checks, in temporary directories: a second instance beside the first
/// restores its snapshot and must then behave alike, a restore must replace everything or roll back, and a restart must resume
/// from the last commit. Its fields are not compared.</para>
/// <para>Each command advances the time by a second. A <see cref="TypedStateMachine{TState}"/> has none of these rules, and is
/// refused with a <see cref="NotSupportedException"/>.</para>
/// </remarks>
/// <example>
/// Checking a state machine with 200 random commands:
/// <code>
/// new StateMachineCheck(() => new Ledger()) { Queries = ["bob"] }.Run(random => new Deposit("bob", random.Next(100)));
/// </code>
/// </example>
public sealed class StateMachineCheck(Func<IStateMachine> factory)
{
    /// <summary>The queries to run on each instance to reveal differences in state. Empty by default.</summary>
    public IReadOnlyList<object> Queries { get; init; } = [];

    /// <summary>
    /// The names of the state machine's fields or properties that may differ between equal states, such as a cache or a
    /// logger. Empty by default.
    /// </summary>
    public IReadOnlyCollection<string> IgnoredFields { get; init; } = [];

    /// <summary>Whether equal states must produce byte-identical snapshots. The default is true.</summary>
    public bool ComparesSnapshots { get; init; } = true;

    /// <summary>
    /// The group version passed in <see cref="Command.Version"/>. If null (the default), the highest version that the state
    /// machine supports is used (<see cref="IVersionedStateMachine"/>).
    /// </summary>
    public int? Version { get; init; }

    /// <summary>
    /// A snapshot from <see cref="WriteSnapshot"/> to use as the initial state, or null (the default) to start empty. Keep a
    /// snapshot from each release with your tests, to verify that later releases can restore it.
    /// </summary>
    public ReadOnlyMemory<byte>? Snapshot { get; init; }

    /// <summary>
    /// Formats a command for failure messages. If null (the default), messages show the type and fields, or the bytes.
    /// </summary>
    public Func<object, string>? Describe { get; init; }

    /// <summary>Checks the state machine with randomly generated commands.</summary>
    /// <param name="next">
    /// Creates the next command: bytes or an object, as for <c>Apply</c>. It must use no source of randomness other than its
    /// argument.
    /// </param>
    /// <param name="count">The number of commands. Must be positive. The default is 200.</param>
    /// <param name="seed">Seeds the random generator; the same seed produces the same commands. The default is 1.</param>
    /// <returns>
    /// A digest of all results and of the final state, which is identical in every process and on every machine.
    /// </returns>
    /// <exception cref="StateMachineCheckException">
    /// The state machine violates a rule. The message says where and how.
    /// </exception>
    public string Run(Func<Random, object> next, int count = 200, int seed = 1)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        var random = new Random(seed);
        return Run(Enumerable.Range(0, count).Select(_ => next(random)));
    }

    /// <summary>Checks the state machine with the given commands.</summary>
    /// <param name="commands">The commands: bytes or objects, as for <c>Apply</c>.</param>
    /// <returns>
    /// A digest of all results and of the final state, which is identical in every process and on every machine. Compare it
    /// with a constant to also detect dependencies on hash codes or time zones, and changes in the behavior of existing
    /// commands.
    /// </returns>
    /// <exception cref="StateMachineCheckException">
    /// The state machine violates a rule. The message says where and how.
    /// </exception>
    public string Run(IEnumerable<object> commands)
    {
        object[] all = [.. commands];

        // The first instance shows the kind of state machine, and is then used like any other.
        var unused = new Queue<IStateMachine>([factory()]);
        var isDurable = unused.Peek() is IDurableStateMachine;
        var subject = new MachineUnderTest(
            Create, Queries, IgnoredFields, Snapshot is { } snapshot ? BlocksOf(snapshot) : null, Version)
        {
            ComparesSnapshots = ComparesSnapshots,
        };
        var describe = Describe ?? ValueFormatter.Format;
        IMachineCheck check = isDurable ? new DurableCheck(subject, describe) : new DeterminismCheck(subject, describe);
        if (check.Run(all) is { } failure)
        {
            throw Minimize(check, all, failure);
        }

        return DigestOf(check.Reference.Results, check.Reference.End);

        IStateMachine Create() => unused.TryDequeue(out var first) ? first : factory();
    }

    /// <summary>
    /// Serializes a snapshot of a state machine in the format that a group exports and restores
    /// (<see cref="Actors.Protocol.RestoreRequest"/>).
    /// </summary>
    /// <param name="stateMachine">The state machine to take the snapshot of.</param>
    /// <returns>The serialized snapshot, suitable for <see cref="Snapshot"/>.</returns>
    public static byte[] WriteSnapshot(IStateMachine stateMachine)
    {
        using var snapshot = stateMachine.TakeSnapshot();
        using var written = new MemoryStream();
        foreach (var chunk in SnapshotFrames.Write([], [], snapshot.Blocks()))
        {
            written.Write(chunk.Span);
        }

        return written.ToArray();
    }

    /// <summary>Extracts the state machine's blocks from the output of <see cref="WriteSnapshot"/>.</summary>
    internal static ImmutableArray<byte[]> BlocksOf(ReadOnlyMemory<byte> snapshot)
    {
        var reader = new FrameReader();
        var blocks = ImmutableArray.CreateBuilder<byte[]>();
        while (reader.TryRead(ref snapshot, out var block))
        {
            if (reader.Section == SnapshotSection.StateMachine)
            {
                blocks.Add(block.ToArray());
            }
        }

        return reader.IsComplete
            ? blocks.ToImmutable()
            : throw new ArgumentException("Snapshot: it is truncated; pass the complete output of WriteSnapshot");
    }

    private StateMachineCheckException Minimize(IMachineCheck check, IReadOnlyList<object> commands, CheckFailure failure)
    {
        var shortest = DeltaDebugging.Reduce(commands, fewer =>
        {
            if (check.Run(fewer) is not { } found || found.Rule != failure.Rule)
            {
                return null;
            }

            failure = found;
            return fewer;
        });
        var shown = shortest.Select((command, position) => $"  {position + 1}. {(Describe ?? ValueFormatter.Format)(command)}");
        return new StateMachineCheckException(
            $"""
            {failure.ToMessage(factory())}
            {(shortest.Count == 0 ? "It shows without any command." : "The shortest list of commands that shows it:")}
            {string.Join('\n', shown)}
            """.TrimEnd(),
            failure.Cause);
    }

    private static string DigestOf(IEnumerable<string> results, StateObservation end)
    {
        var queries = end.Values.Where(static fact => fact.What.StartsWith("result of ", StringComparison.Ordinal));
        var text = string.Join('\n', results.Concat(queries.Select(static fact => fact.Text)));
        byte[] all = [.. Encoding.UTF8.GetBytes(text), .. end.Snapshot.SelectMany(static block => block)];
        return Convert.ToHexStringLower(SHA256.HashData(all).AsSpan(0, 8));
    }
}
