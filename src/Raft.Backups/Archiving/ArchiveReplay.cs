using System.Buffers;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.StateMachine.Replaying;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Restore;
using Raft.Tables;

namespace Raft.Backups.Archiving;

/// <summary>The factories and settings that a process provides for the replay of a group.</summary>
/// <param name="CreateMachine">Creates an empty state machine, which publishes its changes to the given feed.</param>
/// <param name="Settings">The settings of the group's servers.</param>
/// <param name="Directory">The directory for a state on disk, which the replay creates and deletes; null in a simulation.</param>
internal sealed record ReplayEnvironment(Func<ChangeFeed, IStateMachine> CreateMachine, RaftSettings Settings, string? Directory)
{
    public const string Remedy = "or replay in a process that is only a client (docs/reference/restores.md)";

    /// <inheritdoc cref="ReplicaEnvironment.SupportedLevel"/>
    public int SupportedLevel { get; init; } = GroupLevel.Newest;

    /// <summary>Returns why the replay must write no more to its disk, which a server may need too; null if it may.</summary>
    public string? FindDiskShortage() =>
        Path.GetDirectoryName(Directory) is { } parent && Disks.Measure(parent) is var (free, total)
        && free < Math.Min(2 * Settings.Admission.DiskReserve, total / 2)
            ? $"the disk of {parent} has only {free} bytes left; enlarge it, {Remedy}"
            : null;
}

/// <summary>Rebuilds a group's state from its archive in a <see cref="ScratchReplica"/>, which its disposal discards.</summary>
internal sealed class ArchiveReplay : IAsyncDisposable
{
    private const int BatchBytes = 512 * 1024;

    private readonly ArchivedGroup _group;
    private readonly ReplayEnvironment _environment;
    private readonly CancellationToken _cancellationToken;
    private readonly RestoreResources _resources;
    private readonly TaskCompletionSource<object> _stopped;
    private readonly IActorRef _actor;

    public ArchiveReplay(ArchivedGroup group, ReplayEnvironment environment, CancellationToken cancellationToken)
    {
        _group = group;
        _environment = environment;
        _cancellationToken = cancellationToken;
        _resources = environment.Directory is { } directory ? RestoreResources.In(directory) : RestoreResources.Unlimited;
        _stopped = group.Client.Environment.NewResponse();
        DeleteDirectory(environment.Directory);
        if (environment.Directory is not null)
        {
            PrivateFiles.CreateDirectory(environment.Directory);
        }

        var props = ScratchActor.ParentProps(CreateReplica(), () => _stopped.TrySetResult(this));
        _actor = group.System.ActorOf(props, $"replay-{group.Client.Environment.NewId()}");
    }

    public static void DeleteDirectory(string? directory)
    {
        if (Directory.Exists(directory))
        {
            LocalFileSystem.Instance.DeleteDirectory(directory);
        }
    }

    /// <summary>Loads a base.</summary>
    /// <param name="folder">Its timeline.</param>
    /// <param name="stored">The base.</param>
    /// <param name="onStateBlock">Also receives the state machine's own blocks; null if nobody does.</param>
    /// <param name="onRead">Receives the number of stored bytes that have been read.</param>
    public async Task<BackupGroup> LoadAsync(
        TimelineFolder folder, StoredBase stored, Action<ReadOnlyMemory<byte>>? onStateBlock, Action<long> onRead)
    {
        var name = await RunAsync(static replica =>
        {
            replica.Open();
            return replica.State.StateMachineName;
        }).ConfigureAwait(false);

        // The replica loads one batch of blocks while the next one is downloaded.
        var filling = new BlockBatch();
        var loading = new BlockBatch();
        var load = Task.CompletedTask;
        try
        {
            var loaded = await folder.ReadAsync(stored, LoadBlockAsync, onRead, _cancellationToken).ConfigureAwait(false);
            await StartBatchAsync().ConfigureAwait(false);
            await load.ConfigureAwait(false);
            await RunAsync(static replica => replica.CompleteLoad()).ConfigureAwait(false);
            return loaded;
        }
        finally
        {
            await load.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task StartBatchAsync()
        {
            await load.ConfigureAwait(false);
            (filling, loading) = (loading, filling);
            load = RunAsync(loading.MoveTo);
        }

        async Task LoadBlockAsync(BaseHeader header, ReadOnlyMemory<byte> block)
        {
            if (header.StateMachine != name)
            {
                throw new ReplayException(
                    $"the archive is of the state machine '{header.StateMachine}', but the group has '{name}'. If the class was "
                    + $"only renamed, start the group with raft.state-machine.name = {header.StateMachine}");
            }

            filling.Add(block.Span);
            if (filling.IsFull)
            {
                await StartBatchAsync().ConfigureAwait(false);
            }

            if (header.IsInState)
            {
                onStateBlock?.Invoke(block);
            }
        }
    }

    public Task ApplyAsync(ImmutableArray<LogEntry> entries, ReplayPlan plan, ImmutableArray<PendingReply> replies)
    {
        var expected = _environment.Settings.Integrity.CheckReplay ? plan.Expected : null;
        return RunAsync(replica => replica.Apply(entries, plan.Skips, expected, replies));
    }

    /// <summary>Runs a step on the replica's thread.</summary>
    /// <exception cref="ReplayException">The step has thrown, or the process is short of memory or disk space.</exception>
    public async Task<T> RunAsync<T>(Func<ScratchReplica, T> step)
        where T : notnull
    {
        RequireRoom();
        var response = new ResponseTask(_actor, static _ => true, _group.Client.Environment);
        _actor.Tell(new ScratchStep(replica => step(replica)), response);
        var first = await Task.WhenAny(response.Response, _stopped.Task).WaitAsync(_cancellationToken).ConfigureAwait(false);
        return await first.ConfigureAwait(false) switch
        {
            Status.Failure { Cause: ReplayException known } => throw known,
            Status.Failure { Cause: var cause } => throw new ReplayException($"the state machine failed: {cause.Message}", cause),
            T result when first == response.Response => result,
            _ => throw new ReplayException("the process is stopping"),
        };
    }

    public async ValueTask DisposeAsync()
    {
        _group.System.Stop(_actor);
        await _stopped.Task.ConfigureAwait(false);
        DeleteDirectory(_environment.Directory);
    }

    private Task<bool> RunAsync(Action<ScratchReplica> step) => RunAsync(replica =>
    {
        step(replica);
        return true;
    });

    /// <summary>The process may also run the group's server, which the replay must not starve.</summary>
    private void RequireRoom()
    {
        if (_resources.FindHeapShortage(0) is not null)
        {
            throw new ReplayException(
                $"the replayed state does not fit into this process's memory; raise its limit, {ReplayEnvironment.Remedy}");
        }

        if (_environment.Directory is { } directory && Directory.EnumerateFileSystemEntries(directory).Any()
            && _environment.FindDiskShortage() is { } shortage)
        {
            throw new ReplayException(shortage);
        }
    }

    private ReplicaEnvironment CreateReplica()
    {
        // Without checks, the replica neither hashes its state in the background nor takes itself for a member.
        var settings = _environment.Settings with
        {
            ServerId = new ServerId("replay"),
            Integrity = _environment.Settings.Integrity with { CheckInterval = TimeSpan.Zero },
        };
        var feed = new ChangeFeed(0);
        var files = new TransientReplicaFiles(static () => throw new InvalidOperationException("a replay repairs no state"));
        var noSnapshots = new SnapshotSource(ActorRefs.Nobody, new(settings.PersistenceId), default, default, Seed: 0);

        // The layer has its own memory, or the replayed rows would count toward the quota of the process's live groups.
        return new ReplicaEnvironment(
            CreateMachine, RaftSerialization.CodecOf(_group.System), settings, noSnapshots, CreateStateDirectory, Failed: null,
            new ServerMetrics(settings.Group, settings.ServerId), files, FixedBuild: "replay", _resources,
            new RepairSpace(0, null, files), feed, new SharedWithNode(), new TypedLayer(), ApplyClock: null)
        {
            SupportedLevel = _environment.SupportedLevel,
        };

        IStateMachine CreateMachine()
        {
            var machine = _environment.CreateMachine(feed);
            var other = _environment.CreateMachine(new ChangeFeed(0));
            if (ReferenceEquals(machine, other))
            {
                throw new ReplayException(
                    $"the factory of {machine.GetType().Name} returns one instance, so a replay would change the server's state; "
                    + "let it create a new one each time");
            }

            (other as IDurableStateMachine)?.Dispose();
            return machine;
        }

        string CreateStateDirectory() =>
            _environment.Directory is { } parent ? PrivateFiles.CreateDirectory(Path.Combine(parent, "state")) : "simulated";
    }

    /// <summary>Copies of consecutive blocks of an image.</summary>
    private sealed class BlockBatch
    {
        private readonly ArrayBufferWriter<byte> _bytes = new();
        private readonly List<Range> _blocks = [];

        public bool IsFull => _bytes.WrittenCount >= BatchBytes;

        public void Add(ReadOnlySpan<byte> block)
        {
            _blocks.Add(_bytes.WrittenCount..(_bytes.WrittenCount + block.Length));
            _bytes.Write(block);
        }

        public void MoveTo(ScratchReplica replica)
        {
            _blocks.ForEach(block => replica.Load(_bytes.WrittenMemory[block]));
            _blocks.Clear();
            _bytes.ResetWrittenCount();
        }
    }
}
