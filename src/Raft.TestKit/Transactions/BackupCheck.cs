using Raft.Backups;
using Raft.Backups.Stores;
using Raft.Tables.Outbox;
using Raft.Tables.Releases;
using Raft.Tables.Serving;

namespace Raft.TestKit.Transactions;

/// <summary>Runs a new server's data check on a group's state in a backup.</summary>
/// <param name="factory">Creates an empty state machine of this release.</param>
/// <param name="messageTypes">The types that this release's outbox handlers take.</param>
internal sealed class BackupCheck(Func<TypedStateMachine> factory, IEnumerable<Type> messageTypes)
{
    private const int MaxProblems = 16;

    // No server has this build, so even a state that a server of the same code has verified is checked.
    private const string Build = "ReleaseCheck";

    private readonly OutboxTarget _outbox = messageTypes.Aggregate(new OutboxHandlers(), AddHandler).ForGroup(Build);
    private readonly List<string> _problems = [];
    private long _findings;

    /// <summary>Returns what this release cannot use in a group's data.</summary>
    /// <exception cref="InvalidDataException">The backup is damaged, or lacks a typed state machine of that name.</exception>
    public async Task<List<string>> RunAsync(Stream backup, ObjectCodec codec, string name, CancellationToken cancellationToken)
    {
        var verified = await VerifiedBackup.VerifyAsync(codec, backup, [name], cancellationToken).ConfigureAwait(false);
        var manifest = verified.Manifest;
        var group = manifest.Groups.FirstOrDefault(listed => listed.Name == name) ?? throw new InvalidDataException(
            $"the backup has no group '{name}'; pass one of "
            + string.Join(", ", manifest.Groups.Select(static listed => listed.Name)));
        var needed = group.Part.Version;
        if (needed > factory().Validate().Schema.Version)
        {
            return [$"the data has passed migration {needed}, which this release lacks; keep all earlier migrations"];
        }

        using var decoded = verified.Open();
        var reader = new BackupReader(decoded);
        var machine = await LoadAsync(reader.BlocksOfAsync(group.Part, cancellationToken)).ConfigureAwait(false);
        Check(machine, cancellationToken);
        return _findings > MaxProblems ? [.. _problems.Take(MaxProblems), $"{_findings} findings in all"] : _problems;
    }

    private static OutboxHandlers AddHandler(OutboxHandlers handlers, Type message)
    {
        Func<OutboxHandlers, OutboxHandlers> add = AddIdleHandler<object>;
        var typed = add.Method.GetGenericMethodDefinition().MakeGenericMethod(message);
        return typed.CreateDelegate<Func<OutboxHandlers, OutboxHandlers>>()(handlers);
    }

    private static OutboxHandlers AddIdleHandler<T>(OutboxHandlers handlers)
        where T : notnull => handlers.Add<T>(static (_, _) => Task.CompletedTask);

    private async Task<TypedStateMachine> LoadAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks)
    {
        var machine = factory();
        using var restore = machine.Rows.BeginLoad();
        await foreach (var block in blocks.ConfigureAwait(false))
        {
            restore.Add(block);
        }

        restore.Complete();
        return machine;
    }

    private void Check(TypedStateMachine machine, CancellationToken cancellationToken)
    {
        if (machine.FindConflict(_outbox, hasServed: false) is { } conflict)
        {
            _problems.Add(conflict);
            return;
        }

        var check = machine.GetCheck(Build);
        var maxBytes = new TransactionSettings().MaxBytes;
        while (!check.IsComplete)
        {
            cancellationToken.ThrowIfCancellationRequested();
            check.TryStep(row => EffectCheck.Covers(row)
                ? EffectCheck.Run(machine, row, _outbox)
                : RowCheck.Run(machine.Schema, machine.Rows.Store, row, maxBytes));
        }

        _findings += check.Findings.Count;
        _problems.AddRange(check.Findings.Texts);
    }
}
