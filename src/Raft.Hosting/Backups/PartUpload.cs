using Raft.Actors.Client;
using Raft.Actors.Serialization;
using Raft.Actors.Snapshots;

namespace Raft.Backups;

/// <summary>Restores parts of an archive into a Raft group with in-memory state, as one manual restore.</summary>
internal static class PartUpload
{
    // The last step lasts as long as the state machines need to load the state.
    private static readonly TimeSpan CompletionTimeout = TimeSpan.FromMinutes(10);

    // A newly bootstrapped group raises its version almost immediately.
    private static readonly TimeSpan VersionTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Requires that all members of a group support a state machine version. The others would halt.</summary>
    /// <exception cref="BackupException">The group's version is lower.</exception>
    public static async Task RequireVersionAsync(RaftClient client, int version, RestoreRun run)
    {
        await run.RequestAsync<LeaderVerified>(client, new VerifyLeader()).ConfigureAwait(false);
        await run.WaitAsync(FindObstacleAsync, VersionTimeout).ConfigureAwait(false);

        async Task<string?> FindObstacleAsync() =>
            await run.RequestAsync<ConfigurationInfo>(client, new GetConfiguration()).ConfigureAwait(false)
                is { Configuration.StateMachineVersion: var current } && current < version
                ? $"the restore needs state machine version {version}, but '{client.Settings.Group}' is at version {current}. "
                    + "Start all of its servers, with software that supports it"
                : null;
    }

    public static async Task SendAsync(RaftClient client, IReadOnlyList<BackupPart> parts, ArchiveReader archive, RestoreRun run)
    {
        byte[] header = [.. SnapshotFrames.Write([], [], []).SelectMany(static frame => frame.ToArray())];
        var bytes = header.Length + parts.Sum(static part => part.Bytes);
        var checksum = parts.Aggregate(
            Crc32C.Of(header), static (all, part) => Crc32C.Concatenate(all, part.Checksum, part.Bytes));
        var frames = FramesAsync().GetAsyncEnumerator(run.CancellationToken);
        await using var disposal = frames.ConfigureAwait(false);
        ReadOnlyMemory<byte> remainder = header;
        await SnapshotUpload.SendAsync(
            ReadExactlyAsync, bytes, checksum, SendStepAsync, static reply => reply, run.CancellationToken)
            .ConfigureAwait(false);

        async IAsyncEnumerable<ReadOnlyMemory<byte>> FramesAsync()
        {
            var prefix = new byte[SnapshotFrames.PrefixBytes];
            foreach (var part in parts)
            {
                await foreach (var block in archive.BlocksOfAsync(part, run.CancellationToken).ConfigureAwait(false))
                {
                    yield return SnapshotFrames.WritePrefix(prefix, SnapshotSection.StateMachine, block.Length);
                    yield return block;
                }
            }
        }

        async ValueTask ReadExactlyAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            while (!buffer.IsEmpty)
            {
                if (remainder.IsEmpty)
                {
                    remainder = await frames.MoveNextAsync().ConfigureAwait(false)
                        ? frames.Current
                        : throw new InvalidDataException("a part of the archive is shorter than its manifest says");
                }

                var count = Math.Min(buffer.Length, remainder.Length);
                remainder[..count].CopyTo(buffer);
                buffer = buffer[count..];
                remainder = remainder[count..];
            }
        }

        Task<IRaftReply> SendStepAsync(RestoreRequest step) => step switch
        {
            BeginRestore => BeginAsync(client, step, run),
            CompleteRestore => client.RequestAsync<IRaftReply>(step, CompletionTimeout, run.CancellationToken),
            _ => run.RequestAsync<IRaftReply>(client, step),
        };
    }

    /// <summary>Begins an upload. An interrupted upload of other parts blocks the group until it expires.</summary>
    private static async Task<IRaftReply> BeginAsync(RaftClient client, IRaftRequest begin, RestoreRun run)
    {
        IRaftReply? begun = null;
        await run.WaitAsync(TryBeginAsync).ConfigureAwait(false);
        return begun!;

        async Task<string?> TryBeginAsync()
        {
            try
            {
                begun = await run.RequestAsync<RestoreBegun>(client, begin).ConfigureAwait(false);
                return null;
            }
            catch (RaftRequestException refused)
                when (refused.Failure is RestoreRefused { Reason: not StateReplacement.DurableStateUnsupported })
            {
                return refused.Message;
            }
        }
    }
}
