using System.Text;
using Raft.Actors.Protocol.Payloads;
using Raft.Backups.Stores;
using Raft.TestKit.Checking;
using Raft.TestKit.Transactions;

namespace Raft.TestKit;

/// <summary>
/// Checks that the current release of an application can deserialize, without data loss, the commands, queries and results
/// written by earlier releases.
/// </summary>
/// <param name="file">
/// The path of the samples file, usually next to your tests, which is created if it does not exist; or that of a backup.
/// </param>
/// <remarks>
/// The first run writes your samples to the file. Later runs append each sample whose JSON shape is new. Commit the file with
/// each release, and never edit its lines.
/// </remarks>
/// <example>
/// Checking a command type and a result type:
/// <code>
/// new ReleaseCheck("../../../releases.txt").Run(new Reserve("nail", 2), new Reserved(Left: 98));
/// </code>
/// </example>
public sealed class ReleaseCheck(string file)
{
    private const string Title = "# What releases have written. ReleaseCheck adds lines. Change none.";

    /// <summary>
    /// Whether new samples are appended to the file. If false, a new sample fails the check. The default is true unless the
    /// <c>CI</c> environment variable is set, because a CI build would not commit the file.
    /// </summary>
    public bool AddsSamples { get; init; } = string.IsNullOrEmpty(Environment.GetEnvironmentVariable("CI"));

    /// <summary>
    /// The keys for <see cref="ReadBackupAsync"/>, written as in <c>raft.backup.encryption-key</c>. The default, null, reads
    /// only a backup that is not encrypted.
    /// </summary>
    public string? EncryptionKey { get; init; }

    /// <summary>
    /// Checks that every sample in the file can be read with the current types, and appends the samples that are new.
    /// </summary>
    /// <param name="samples">
    /// One object of each type that is sent, stored or returned, with a value in every property. A recorded sample whose type
    /// is not among them fails the check.
    /// </param>
    /// <exception cref="StateMachineCheckException">
    /// This release cannot read a recorded sample, or loses part of it; the message names the type and the property, and
    /// suggests a fix. Also thrown if a sample is new and <see cref="AddsSamples"/> is false.
    /// </exception>
    public void Run(params IReadOnlyCollection<object> samples)
    {
        var codec = new PayloadCodec(samples.Select(static sample => sample.GetType()));
        var shapes = new JsonShapes(samples.Select(static sample => sample.GetType()));
        string[] written = File.Exists(file) ? [.. File.ReadLines(file).Where(static line => !line.StartsWith('#'))] : [];
        RequireNone(written.SelectMany(line => FindProblems(line, codec, shapes)));
        var knownShapes = written.Select(JsonShapes.ShapeOf).ToHashSet(StringComparer.Ordinal);
        string[] added =
        [
            .. samples.Select(sample => Serialize(codec, sample)).Concat(shapes.Enumerations)
                .Where(line => knownShapes.Add(JsonShapes.ShapeOf(line))),
        ];
        if (added.Length == 0)
        {
            return;
        }

        if (!AddsSamples)
        {
            throw new StateMachineCheckException(
                $"{file} is missing samples that this release writes. Run the test on your machine and commit the file. "
                    + "Missing samples:\n"
                + string.Join('\n', added),
                cause: null);
        }

        File.WriteAllLines(file, [Title, .. written, .. added]);
    }

    /// <summary>
    /// Checks that this build of the application, on this .NET runtime, computes the same results and states as an earlier
    /// build recorded.
    /// </summary>
    /// <param name="factory">Creates an empty low-level state machine that keeps its state in memory.</param>
    /// <param name="commands">
    /// The commands to record, as bytes or objects; at least one. A replay uses only their types, to read the file.
    /// </param>
    /// <exception cref="StateMachineCheckException">
    /// A result or a state differs; the message names the first such command, and both builds and runtimes. Also thrown if
    /// the results are equal but the snapshot's format has changed, or if the file is missing and <see cref="AddsSamples"/>
    /// is false.
    /// </exception>
    /// <remarks>
    /// If the file does not exist, the commands are applied and recorded, each with its result and the hash of the
    /// <see cref="ICanonicalSnapshot"/>, if any. Otherwise the recorded commands are replayed with their recorded
    /// <see cref="Command.Version"/>, and the outcomes are compared. Do not use the same file for this method and for
    /// <see cref="Run"/>.
    /// </remarks>
    public void Replay(Func<IStateMachine> factory, IEnumerable<object> commands)
    {
        object[] all = [.. commands];
        ArgumentOutOfRangeException.ThrowIfZero(all.Length, nameof(commands));
        RequireFileInCI();
        var recording = new Recording(file, factory, all);
        if ((File.Exists(file) ? recording.Compare() : recording.Write()) is { } failure)
        {
            throw new StateMachineCheckException(failure.ToMessage(factory()), failure.Cause);
        }
    }

    /// <summary>
    /// Checks that this release of a <see cref="TypedStateMachine{TState}"/> reads, migrates and indexes all rows, and reads all
    /// timers and outbox messages, that another release has recorded.
    /// </summary>
    /// <param name="factory">Creates an empty state machine.</param>
    /// <param name="commands">
    /// The commands whose writes are recorded if the file does not exist; at least one. No timer fires meanwhile.
    /// </param>
    /// <param name="messageTypes">The types of the outbox messages, as their handlers declare them.</param>
    /// <exception cref="StateMachineCheckException">
    /// A value cannot be read, or has data that this release does not see; all commands of a type fail; or the file is missing
    /// and <see cref="AddsSamples"/> is false.
    /// </exception>
    /// <remarks>Keep one file for each release whose data or backups still exist, and check them all.</remarks>
    public void ReadState(Func<TypedStateMachine> factory, IEnumerable<object> commands, params IEnumerable<Type> messageTypes)
    {
        object[] all = [.. commands];
        ArgumentOutOfRangeException.ThrowIfZero(all.Length, nameof(commands));
        RequireFileInCI();
        var recording = new StateRecording(factory().Validate(), messageTypes);
        if (!File.Exists(file))
        {
            File.WriteAllLines(file, recording.Record(all));
        }

        RequireNone(File.ReadLines(file).Select(recording.FindProblem).OfType<string>());
    }

    /// <summary>
    /// Checks this release of a <see cref="TypedStateMachine{TState}"/> against a backup, as a new server checks its data: the
    /// declared types, and every key, row, migration, index value, timer and outbox message (docs/guide/releases.md).
    /// </summary>
    /// <param name="group">The name of the group in the backup, which is this check's file.</param>
    /// <param name="factory">Creates an empty state machine.</param>
    /// <param name="messageTypes">The types of the outbox messages, as their handlers declare them; by default none.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <exception cref="StateMachineCheckException">The release would be refused. The message names the findings.</exception>
    /// <exception cref="InvalidDataException">The backup is damaged, or has no typed state machine of that name.</exception>
    /// <exception cref="FileNotFoundException">The backup does not exist.</exception>
    /// <remarks>It holds the group's rows in memory. It does not know your quota.</remarks>
    public async Task ReadBackupAsync(
        string group, Func<TypedStateMachine> factory, IEnumerable<Type>? messageTypes = null,
        CancellationToken cancellationToken = default)
    {
        using var backup = File.OpenRead(file);
        var check = new BackupCheck(factory, messageTypes ?? []);
        var codec = new ObjectCodec(EncryptionKeys.Read((nameof(EncryptionKey), EncryptionKey), file: default));
        RequireNone(await check.RunAsync(backup, codec, group, cancellationToken).ConfigureAwait(false));
    }

    private void RequireFileInCI()
    {
        if (!File.Exists(file) && !AddsSamples)
        {
            throw new StateMachineCheckException(
                $"{file} is missing. Run the test on your machine with the deployed build and runtime, and commit the file.",
                cause: null);
        }
    }

    private void RequireNone(IEnumerable<string> problems)
    {
        if (problems.Distinct(StringComparer.Ordinal).ToList() is [_, ..] distinct)
        {
            throw new StateMachineCheckException(
                $"""
                This release cannot read everything that earlier releases wrote ({file}):
                {string.Join('\n', distinct.Select(static problem => $"  * {problem}"))}
                """,
                cause: null);
        }
    }

    private static IEnumerable<string> FindProblems(string line, PayloadCodec codec, JsonShapes shapes)
    {
        if (JsonShapes.IsEnumeration(line))
        {
            return shapes.FindEnumChanges(line);
        }

        object read;
        try
        {
            read = codec.Decode(new EncodedPayload(PayloadFormat.Json, Encoding.UTF8.GetBytes(line)))!;
        }
        catch (PayloadException exception)
        {
            return [exception.Message];
        }

        var (name, before) = JsonShapes.Parse(line);
        var lost = JsonShapes.FindChangedProperties(name, before, JsonShapes.Parse(Serialize(codec, read)).Json)
            .Select(static path => $"{path} is read as another value. If its type changed, give the new property a new name");
        return lost.Concat(shapes.FindUnexpectedNulls(name, read).Select(static path =>
            $"{path} is null, although it is declared non-nullable: give it a default value or declare it with ?"));
    }

    private static string Serialize(PayloadCodec codec, object value)
    {
        var payload = codec.Encode(value);
        return payload.Format == PayloadFormat.Json
            ? Encoding.UTF8.GetString(payload.Bytes.Span)
            : throw new ArgumentException($"the sample '{value}' is not an object; pass only objects, because strings, "
                + "numbers and bytes can always be read");
    }
}
