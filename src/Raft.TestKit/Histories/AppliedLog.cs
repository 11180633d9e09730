using Raft.Actors.StateMachine;
using Raft.TestKit.Checking;

namespace Raft.TestKit.Histories;

/// <summary>The commands that the servers of a group have applied. All of them must have answered alike.</summary>
/// <param name="describe">Puts a command into words.</param>
internal sealed class AppliedLog(Func<object, string> describe)
{
    private readonly SortedDictionary<long, AppliedEntry> _entries = [];

    /// <summary>The flaw that was found; null while there is none.</summary>
    public Flaw? Flaw { get; private set; }

    /// <summary>The applied commands, in the order of the log.</summary>
    public IEnumerable<AppliedEntry> Entries => _entries.Values;

    /// <summary>How many restores of snapshots there were.</summary>
    public int Restores { get; set; }

    /// <summary>Puts a command or query into words, whoever sent it as whatever bytes.</summary>
    public string Describe(object asked) => describe(asked is ReadOnlyMemory<byte> bytes ? bytes.ToArray() : asked);

    /// <summary>The first thing that is wrong counts.</summary>
    public void Report(Flaw flaw) => Flaw ??= flaw;

    /// <summary>The entry at an index, if a server has applied it.</summary>
    public AppliedEntry? Find(long index) => _entries.GetValueOrDefault(index);

    /// <summary>A server applies commands, at once as it does in a real group.</summary>
    public void Apply(string server, IStateMachine machine, ReadOnlySpan<Command> commands, Span<object?> results)
    {
        var texts = new string[commands.Length];
        for (var place = 0; place < texts.Length; place++)
        {
            texts[place] = Describe(commands[place].Value ?? commands[place].Bytes);
        }

        try
        {
            machine.ApplyBatch(commands, results);
        }
        catch (Exception thrown)
        {
            var entries = texts.Length == 1
                ? $"entry {commands[0].Index}"
                : $"one of the entries {commands[0].Index} to {commands[^1].Index}";
            Report(new Flaw(
                "Apply must not throw",
                $"At {entries} ({string.Join("; ", texts)})",
                [$"{server} threw {thrown.GetType().Name}: {thrown.Message}"],
                "Every server would stop at this command. Answer a command that you cannot take.",
                thrown));
            throw;
        }

        for (var place = 0; place < texts.Length; place++)
        {
            var command = commands[place];
            var answer = ValueText.Of(results[place]);
            Compare(new AppliedEntry(
                command.Index, server, texts[place], answer, model => ValueText.Of(model.Apply(in command))));
        }
    }

    /// <summary>A server shows a configuration to its state machine.</summary>
    public void Show(string server, IConfigurationObserver machine, long index, Configuration configuration)
    {
        machine.OnConfiguration(index, configuration);
        Compare(new AppliedEntry(index, server, "a configuration", string.Empty, model =>
        {
            ((IConfigurationObserver)model).OnConfiguration(index, configuration);
            return string.Empty;
        }));
    }

    private void Compare(AppliedEntry entry)
    {
        if (_entries.TryAdd(entry.Index, entry) || _entries[entry.Index] is not { } first || first.Answer == entry.Answer)
        {
            return;
        }

        var (one, other) = TextDifference.Between(first.Answer, entry.Answer);
        Report(new Flaw(
            "its replicas differ",
            $"At entry {entry.Index} ({entry.Text})",
            [$"{first.Server} answered {one}, {entry.Server} answered {other}"],
            "Apply is not deterministic, or a snapshot does not hold the whole state. StateMachineCheck says which."));
    }
}

/// <summary>An entry as the first server applied it.</summary>
/// <param name="Index">Its index.</param>
/// <param name="Server">That server.</param>
/// <param name="Text">Its text.</param>
/// <param name="Answer">The state machine's answer.</param>
/// <param name="Replay">Applies it to another state machine, and returns what that one answers.</param>
internal sealed record AppliedEntry(long Index, string Server, string Text, string Answer, Func<IStateMachine, string> Replay);
