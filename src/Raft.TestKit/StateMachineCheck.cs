using System.Security.Cryptography;
using System.Text;
using Raft.Actors.Snapshots;
using Raft.Actors.StateMachine;
using Raft.TestKit.Checking;

namespace Raft.TestKit;

/// <summary>
/// Checks that a state machine is deterministic, that its snapshots hold the whole state, and that it never throws. It runs the
/// same commands on several instances: as they come, on "another server" (later, in another thread and culture, in batches), and
/// through snapshots. Answers, queries, fields and snapshots must be the same, and so must the bytes of an
/// <see cref="ICanonicalSnapshot"/>. It takes milliseconds and needs no group.
/// </summary>
/// <param name="factory">Makes a state machine without any state, as for a server.</param>
/// <example><code>
/// new StateMachineCheck(() => new Ledger()) { Queries = ["bob"] }.Run(random => new Deposit("bob", random.Next(100)));
/// </code></example>
public sealed class StateMachineCheck(Func<IStateMachine> factory)
{
    /// <summary>The queries for each instance, so that differences of their states show; none by default.</summary>
    public IReadOnlyList<object> Queries { get; init; } = [];

    /// <summary>
    /// Fields or properties of the state machine that may differ although the states are the same, such as a cache or a logger;
    /// none by default.
    /// </summary>
    public IReadOnlyCollection<string> IgnoredFields { get; init; } = [];

    /// <summary>Whether equal states must give the same snapshot, byte by byte; true by default.</summary>
    public bool ComparesSnapshots { get; init; } = true;

    /// <summary>
    /// The group's version, as <see cref="Command.Version"/> says it. Null, the default: the highest that the state machine
    /// supports (<see cref="IVersionedStateMachine"/>).
    /// </summary>
    public int? Version { get; init; }

    /// <summary>
    /// A snapshot to begin with, from <see cref="WriteSnapshot"/>; null, the default: begin without a state. Keep one of each
    /// release beside your tests, to see that later releases can read it.
    /// </summary>
    public ReadOnlyMemory<byte>? Snapshot { get; init; }

    /// <summary>Puts a command into words, for messages. Null, the default: its type and fields, or its bytes.</summary>
    public Func<object, string>? Describe { get; init; }

    /// <summary>Checks the state machine with commands that a function makes.</summary>
    /// <param name="next">Makes the next command: bytes or an object, as <c>Apply</c> takes it. It draws from the random numbers
    /// alone.</param>
    /// <param name="count">How many commands; above zero.</param>
    /// <param name="seed">Begins the random numbers: the same seed, the same commands.</param>
    /// <returns>As the other overload.</returns>
    /// <exception cref="StateMachineCheckException">The state machine breaks a rule; the message says where and how.</exception>
    public string Run(Func<Random, object> next, int count = 200, int seed = 1)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        var random = new Random(seed);
        return Run(Enumerable.Range(0, count).Select(_ => next(random)));
    }

    /// <summary>Checks the state machine with these commands.</summary>
    /// <param name="commands">The commands: bytes or objects, as <c>Apply</c> takes them.</param>
    /// <returns>
    /// A digest of all answers and of the state at the end. It is the same in every process and on every machine. Compare it with
    /// a constant, and your test also finds hash codes, time zones, and changes of what old commands mean.
    /// </returns>
    /// <exception cref="StateMachineCheckException">The state machine breaks a rule; the message says where and how.</exception>
    public string Run(IEnumerable<object> commands)
    {
        object[] all = [.. commands];
        var subject = new Subject(
            factory, Queries, IgnoredFields, Snapshot is { } snapshot ? BlocksOf(snapshot) : null, Version)
        {
            ComparesSnapshots = ComparesSnapshots,
        };
        var trial = new Trial(subject, Describe ?? ValueText.Of);
        if (trial.Run(all) is { } flaw)
        {
            throw Shorten(trial, all, flaw);
        }

        return DigestOf(trial.Seen.Answers, trial.Seen.End);
    }

    /// <summary>
    /// Writes a state machine's snapshot, in the form in which a group exports and restores them
    /// (<see cref="Actors.Protocol.RestoreRequest"/>).
    /// </summary>
    public static byte[] WriteSnapshot(IStateMachine stateMachine)
    {
        using var snapshot = stateMachine.TakeSnapshot();
        using var written = new MemoryStream();
        foreach (var piece in SnapshotFrames.Write([], [], snapshot.Blocks()))
        {
            written.Write(piece.Span);
        }

        return written.ToArray();
    }

    /// <summary>The blocks that a state machine wrote into what <see cref="WriteSnapshot"/> made.</summary>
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
            : throw new ArgumentException("Snapshot: its end is missing; give all that WriteSnapshot wrote");
    }

    private StateMachineCheckException Shorten(Trial trial, IReadOnlyList<object> commands, Flaw flaw)
    {
        var shortest = DeltaDebugging.Reduce(commands, fewer =>
        {
            if (trial.Run(fewer) is not { } found || found.Rule != flaw.Rule)
            {
                return null;
            }

            flaw = found;
            return fewer;
        });
        var shown = shortest.Select((command, place) => $"  {place + 1}. {(Describe ?? ValueText.Of)(command)}");
        return new StateMachineCheckException(
            $"""
            {flaw.Of(factory())}
            {(shortest.Count == 0 ? "It shows without any command." : "The shortest list of commands that shows it:")}
            {string.Join('\n', shown)}
            """.TrimEnd(),
            flaw.Cause);
    }

    private static string DigestOf(IEnumerable<string> answers, Sight end)
    {
        var queries = end.Facts.Where(static fact => fact.What.StartsWith("answer ", StringComparison.Ordinal));
        var text = string.Join('\n', answers.Concat(queries.Select(static fact => fact.Text)));
        byte[] all = [.. Encoding.UTF8.GetBytes(text), .. end.Snapshot.SelectMany(static block => block)];
        return Convert.ToHexStringLower(SHA256.HashData(all).AsSpan(0, 8));
    }
}

/// <summary>A state machine breaks a rule. The message says which, where it shows, and what that usually means.</summary>
public sealed class StateMachineCheckException : Exception
{
    internal StateMachineCheckException(string message, Exception? cause)
        : base(message, cause)
    {
    }
}
