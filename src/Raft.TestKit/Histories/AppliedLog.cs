using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Formats;
using Raft.TestKit.Checking;

namespace Raft.TestKit.Histories;

/// <summary>
/// Records the commands that a group's servers apply, and checks that all servers return the same result for each index.
/// </summary>
/// <param name="describe">Formats a command for failure messages.</param>
/// <param name="codec">Decodes the results of transactions.</param>
internal sealed class AppliedLog(Func<object, string> describe, PayloadCodec codec)
{
    private readonly SortedDictionary<long, AppliedEntry> _entries = [];
    private readonly HashSet<CommandFailed> _appliedFailures = [];

    /// <summary>The first failure found, or null if there is none.</summary>
    public CheckFailure? Failure { get; private set; }

    /// <summary>The applied commands, in log order.</summary>
    public IEnumerable<AppliedEntry> Entries => _entries.Values;

    /// <summary>The number of snapshot restores.</summary>
    public int Restores { get; set; }

    /// <summary>The number of commands whose clients were told that the handler had failed.</summary>
    public int FailedCommands { get; private set; }

    /// <summary>The epoch with which the group started; null until then.</summary>
    public Epoch? FirstEpoch { get; set; }

    /// <summary>Formats a command or query. Raw bytes are normalized to <c>byte[]</c> first.</summary>
    public string Describe(object request) => describe(request is ReadOnlyMemory<byte> bytes ? bytes.ToArray() : request);

    /// <summary>Records a failure, unless one has already been recorded.</summary>
    public void Report(CheckFailure failure) => Failure ??= failure;

    /// <summary>Checks that a failure which a client has received is that of an applied transaction.</summary>
    public void Acknowledge(CommandFailed failure)
    {
        FailedCommands++;
        if (!_appliedFailures.Contains(failure))
        {
            Report(new CheckFailure("a failure was not applied", "At a client", [failure.Message], CheckFailure.LibraryBug));
        }
    }

    /// <summary>Returns the entry at a log index, or null if no server has applied it.</summary>
    public AppliedEntry? Find(long index) => _entries.GetValueOrDefault(index);

    /// <summary>Applies a batch of commands on one server, as a real group does, and records the results.</summary>
    public void Apply(string server, IStateMachine machine, ReadOnlySpan<Command> commands, Span<object?> results)
    {
        var texts = new string[commands.Length];
        for (var offset = 0; offset < texts.Length; offset++)
        {
            var command = commands[offset].Value ?? commands[offset].Bytes;
            texts[offset] = command is TransactionLink link ? TransactionFormat.Decode(link.Data)!.Name : Describe(command);
        }

        try
        {
            machine.ApplyBatch(commands, results);
        }
        catch (Exception exception)
        {
            var entries = texts.Length == 1
                ? $"entry {commands[0].Index}"
                : $"one of the entries {commands[0].Index} to {commands[^1].Index}";
            Report(new CheckFailure(
                "Apply must not throw",
                $"At {entries} ({string.Join("; ", texts)})",
                [$"{server} threw {exception.GetType().Name}: {exception.Message}"],
                "Every server would stop at this command. To reject a command, return an error result instead.",
                exception));
            throw;
        }

        for (var offset = 0; offset < texts.Length; offset++)
        {
            var command = commands[offset];
            var result = Format(results[offset]);
            Compare(new AppliedEntry(command.Index, server, texts[offset], result, model => Format(model.Apply(in command))));
            if (results[offset] is CommandFailed failure)
            {
                _appliedFailures.Add(failure);
            }
        }
    }

    /// <summary>Notifies a server's state machine of a configuration entry, and records the entry.</summary>
    public void ApplyConfiguration(string server, IConfigurationObserver machine, long index, Configuration configuration)
    {
        machine.OnConfiguration(index, configuration);
        Compare(new AppliedEntry(index, server, "a configuration", string.Empty, model =>
        {
            ((IConfigurationObserver)model).OnConfiguration(index, configuration);
            return string.Empty;
        }));
    }

    private string Format(object? result) =>
        ValueFormatter.Format(result is EncodedPayload encoded ? codec.DecodeResult(encoded) : result);

    private void Compare(AppliedEntry entry)
    {
        if (_entries.TryAdd(entry.Index, entry) || _entries[entry.Index] is not { } first || first.Result == entry.Result)
        {
            return;
        }

        var (firstResult, entryResult) = TextDifference.Between(first.Result, entry.Result);
        Report(new CheckFailure(
            "its replicas differ",
            $"At entry {entry.Index} ({entry.Text})",
            [$"{first.Server} returned {firstResult}, {entry.Server} returned {entryResult}"],
            "Apply is not deterministic, or a snapshot does not contain the whole state. Run StateMachineCheck to find out "
                + "which."));
    }
}

/// <summary>A log entry as recorded by the first server that applied it.</summary>
/// <param name="Index">The entry's log index.</param>
/// <param name="Server">The server that applied it first.</param>
/// <param name="Text">The formatted command.</param>
/// <param name="Result">The formatted result.</param>
/// <param name="Replay">Applies the entry to another state machine, and returns the formatted result.</param>
internal sealed record AppliedEntry(long Index, string Server, string Text, string Result, Func<IStateMachine, string> Replay);
