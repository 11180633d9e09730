using Raft.Actors.Client;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Backups;

/// <summary>Restores a backup into the group of entities. See <see cref="RestoreItems"/>.</summary>
internal sealed class EntityRestore(EntityClient group, Guid backup, CancellationToken cancellationToken)
{
    private const int CommandsInFlight = 8;

    /// <summary>The time limit for each command; null for <c>write-timeout</c>.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// Throws unless the group is empty or holds this backup. A command with a wrong item count changes nothing.
    /// </summary>
    public Task<RestoreProgress> CheckAsync() => SendAsync(new RestoreItems(backup, int.MaxValue, [], [], [], -1));

    /// <summary>Begins the restore, or returns its progress. From then on, the group serves no entity until it ends.</summary>
    public Task<RestoreProgress> BeginAsync() => SendAsync(new RestoreItems(backup, 0, [], [], [], -1));

    /// <summary>Checks, without sending them, that the commands are complete and that the group accepts their size.</summary>
    /// <exception cref="InvalidDataException">The restore would stop halfway.</exception>
    public async Task ValidateAsync(IAsyncEnumerable<RestoreItems> commands, int maxCommandBytes)
    {
        var count = 0L;
        var hasEnded = false;
        await foreach (var whole in commands.ConfigureAwait(false))
        {
            if (whole.After != count || hasEnded)
            {
                throw new InvalidDataException($"the entities in the backup are out of order after item {count}");
            }

            var bytes = Split(whole).Max(static command => EntityCodec.Encode(command).Length);
            if (bytes > maxCommandBytes)
            {
                throw new InvalidDataException(
                    $"an event or snapshot needs a command of {bytes} bytes; raise the group's admission.max-command-bytes "
                    + $"from {maxCommandBytes}");
            }

            count += whole.Count;
            hasEnded = whole.EndPosition >= 0;
        }

        if (!hasEnded)
        {
            throw new InvalidDataException($"the entities in the backup are incomplete after item {count}");
        }
    }

    /// <summary>Sends the items that the group does not have yet.</summary>
    public async Task RunAsync(IAsyncEnumerable<RestoreItems> commands)
    {
        var begun = await BeginAsync().ConfigureAwait(false);
        var window = new UploadWindow(CommandsInFlight);
        await foreach (var whole in commands.ConfigureAwait(false))
        {
            var isRestored = begun.IsComplete || (whole.EndPosition < 0 && whole.After + whole.Count <= begun.Items);
            foreach (var command in isRestored ? [] : Split(whole))
            {
                Require(await window.SendAsync(() => TrySendAsync(command)).ConfigureAwait(false));
            }
        }

        Require(await window.DrainAsync().ConfigureAwait(false) && (await BeginAsync().ConfigureAwait(false)).IsComplete);
    }

    private static RestoreItems Slice(RestoreItems items, int start, int end) => items with
    {
        After = items.After + start,
        Entities = items.Entities.IsEmpty ? [] : items.Entities[start..end],
        Events = items.Events.IsEmpty ? [] : items.Events[start..end],
        Parts = items.Parts.IsEmpty ? [] : items.Parts[start..end],
    };

    // The group's max-command-bytes may be lower than the size of a backup's commands.
    private IEnumerable<RestoreItems> Split(RestoreItems items) =>
        items.Count > 1 && group.Settings.MaxCommandBytes < 2 * BackupItems.CommandBytes
        && EntityCodec.Encode(items).Length > group.Settings.MaxWriteBytes
            ? Split(Slice(items, 0, items.Count / 2)).Concat(Split(Slice(items, items.Count / 2, items.Count)))
            : [items];

    private async Task<bool> TrySendAsync(RestoreItems items)
    {
        var progress = await SendAsync(items with { Backup = backup }).ConfigureAwait(false);
        var restored = progress.Items - items.After;

        // Another run with other command sizes may have restored only some of these items.
        return progress.IsComplete || (items.EndPosition < 0 && restored >= items.Count)
            || (restored > 0 && restored < items.Count
                && await TrySendAsync(Slice(items, (int)restored, items.Count)).ConfigureAwait(false));
    }

    private Task<RestoreProgress> SendAsync(RestoreItems items) =>
        group.ApplyAsync<RestoreProgress>(items, group.Now + Timeout, cancellationToken);

    private void Require(bool isAccepted)
    {
        if (!isAccepted)
        {
            throw new RaftPersistenceException($"Group {group.Name} did not accept all items of the backup.");
        }
    }
}
