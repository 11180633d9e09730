using System.Runtime.CompilerServices;
using Raft.Backups;
using Raft.Backups.Stores;
using Raft.Collections.StateMachine;

namespace Raft.Commands;

/// <summary>Reads the keys in a verified backup, with one block in memory at a time.</summary>
internal sealed class BackupKeys(VerifiedBackup backup, string? onlyGroup)
{
    /// <exception cref="InvalidDataException">The backup is damaged.</exception>
    public static async Task<BackupKeys> VerifyAsync(
        Stream backup, ObjectCodec codec, string? onlyGroup, CancellationToken cancellationToken) =>
        new(await VerifiedBackup.VerifyAsync(codec, backup, onlyGroup is null ? [] : [onlyGroup], cancellationToken), onlyGroup);

    /// <summary>
    /// Reads the keys below a scope, with the time that each would have left after a restore now, by this machine's clock. That
    /// time is negative if the key has expired.
    /// </summary>
    /// <param name="scope">A dictionary's name and its slash, which the returned keys omit; empty for all keys.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    public async IAsyncEnumerable<(string Group, StoredKey Key)> ReadAsync(
        byte[] scope, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using var decoded = backup.Open();
        var reader = new BackupReader(decoded);
        var groups = backup.Manifest.Groups.Where(group => group.Name == (onlyGroup ?? group.Name));
        foreach (var group in groups.OrderBy(static group => group.Part.Number))
        {
            await foreach (var key in ReadPartAsync(reader.BlocksOfAsync(group.Part, cancellationToken), group.Part.LogTime))
            {
                if (key.Key.AsSpan().StartsWith(scope))
                {
                    yield return (group.Name, key with { Key = key.Key[scope.Length..] });
                }
            }
        }
    }

    private static async IAsyncEnumerable<StoredKey> ReadPartAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks, long logTime)
    {
        using var snapshot = new KeyValueRestore(static _ => { });
        await foreach (var (position, block) in blocks.Index())
        {
            if (position == 0 && !block.Span.StartsWith(KeyValueSnapshot.Magic))
            {
                yield break;
            }

            snapshot.Add(block);
            var clock = snapshot.Clock.AdvanceTo(logTime);
            var now = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
            foreach (var entry in snapshot.Entries)
            {
                var deadline = clock.DeadlineOf(entry);
                long? timeLeft = null;
                if (entry is ExpiringEntry expiring)
                {
                    snapshot.Expiry.Remove(expiring);
                    timeLeft = Math.Min(clock.TimeLeftOf(expiring), deadline - now ?? long.MaxValue);
                }

                yield return new StoredKey(entry.Key.ToArray(), entry.Value.ToArray(), entry.Version, timeLeft, deadline);
            }

            snapshot.Entries.Clear();
        }
    }
}
