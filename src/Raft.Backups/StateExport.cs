using System.Runtime.CompilerServices;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Services.Restore;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.StateMachine.Exporting;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Backups;

/// <summary>
/// The client's side of an export: reads one replica's view of a Raft group's state, which includes every write that was
/// acknowledged before it was opened. Failures are thrown as <see cref="RaftRequestException"/>.
/// </summary>
internal sealed class StateExport(IActorRef server, long id, ExportChunk first, Action<StateMachineFailed> onUnstorable)
{
    private const int OpenAttempts = 100;
    private static readonly TimeSpan OpenRetryDelay = TimeSpan.FromMilliseconds(10);

    // A state machine may serialize its whole state when the view is taken, or for the first block.
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(45);

    // Another process is probed first, so that a dead one does not cost the whole response timeout.
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    /// <inheritdoc cref="BackupPart.IsStale" />
    public bool IsStale { get; private init; }

    /// <summary>The identity of the exported group.</summary>
    public GroupIdentity Group { get; private init; }

    /// <inheritdoc cref="ExportChunk.StateMachine" />
    public string StateMachine => first.StateMachine;

    /// <inheritdoc cref="ExportChunk.Index" />
    public long Index => first.Index;

    /// <inheritdoc cref="ExportChunk.Version" />
    public int Version => first.Version;

    /// <inheritdoc cref="ExportChunk.Level" />
    public int Level => first.Level;

    public long LogTime => first.LogTime;

    /// <summary>Whether a majority confirms the exported state, and otherwise the reason. It never fails.</summary>
    public required Task<(CopyVerdict Verdict, string Reason)> Confirmation { get; init; }

    /// <summary>
    /// Opens an export on the first replica that can serve it: this process's own, the leader, then the others. Without a leader,
    /// the one that has applied the most comes first.
    /// </summary>
    /// <param name="system">The client's actor system.</param>
    /// <param name="client">The Raft group's client.</param>
    /// <param name="includesSessions">See <see cref="OpenExport.IncludesSessions"/>.</param>
    /// <param name="attempt">The number of earlier attempts. Each begins with another replica.</param>
    /// <param name="run">The backup.</param>
    public static async Task<StateExport> OpenAsync(
        ActorSystem system, RaftClient client, bool includesSessions, int attempt, BackupRun run)
    {
        var cancellationToken = run.CancellationToken;
        var verified = await VerifyLeaderAsync(system, client, run).ConfigureAwait(false);
        var leader = await client.RequestAsync<LeaderInfo>(new GetLeader(), null, cancellationToken).ConfigureAwait(false);
        var members = await client.RequestAsync<ConfigurationInfo>(new GetConfiguration(), null, cancellationToken)
            .ConfigureAwait(false);
        if (members.Configuration.IsWaiting)
        {
            throw new RaftRequestException(new InvalidRequest($"there is nothing to back up, because {PhaseRules.Waits}"));
        }

        var survivors = verified is null
            ? await SurveyAsync(system, client.Settings.Group, members.Configuration, cancellationToken).ConfigureAwait(false)
            : null;
        var group = client.Settings.Group;
        var local = RaftExtension.Get(system).Servers.Find(started => started.Settings.Group == group);
        var replicas = members.Configuration.Servers
            .OrderByDescending(replica => survivors?.Find(replica.Id)?.LastApplied)
            .ThenBy(replica => (replica.Id != local?.Settings.ServerId, replica.Id != leader.LeaderId))
            .ToList();
        var failures = new List<(ServerId Server, RaftFailure Failure)>();
        foreach (var replica in replicas.Select((_, position) => replicas[(attempt + position) % replicas.Count]))
        {
            if (run.Unstorable.TryGetValue((group, replica.Id), out var unstorable))
            {
                failures.Add((replica.Id, unstorable));
                continue;
            }

            var isLocal = replica.Id == local?.Settings.ServerId;
            var actor = isLocal ? local!.Actor : RaftClient.ResolveServer(system, replica.Address, group);
            var obstacle = survivors is not null
                ? survivors.FindObstacle(replica.Id)
                : await ProbeAsync(actor, isLocal, cancellationToken).ConfigureAwait(false);
            if (obstacle is not null)
            {
                failures.Add((replica.Id, new SnapshotNotFound(obstacle)));
                continue;
            }

            var witness = new WitnessState(includesSessions) { Exporter = replica.Id, Export = client.Environment.NewId() };

            // A group whose log is full cannot append the entry, and needs its backup all the more.
            var witnessed = verified is null
                ? new SnapshotNotFound("the group had no leader")
                : await TryRequestAsync<StateWitnessed>(client, witness, ResponseTimeout, cancellationToken)
                    .ConfigureAwait(false);
            var required = witnessed is StateWitnessed entry ? new LeaderVerified(entry.Term, entry.Index) : verified;
            var open = new OpenExport(
                witness.Export, members.Configuration.Identity, required ?? survivors!.Required, includesSessions);
            var response = await AskAsync(actor, open, ResponseTimeout, cancellationToken).ConfigureAwait(false);

            // A follower learns the commit index a moment after the leader.
            for (var i = 1; i < OpenAttempts && response is Unavailable; i++)
            {
                await client.Time.DelayAsync(OpenRetryDelay, cancellationToken).ConfigureAwait(false);
                response = await AskAsync(actor, open, ResponseTimeout, cancellationToken).ConfigureAwait(false);
            }

            if (response is ExportChunk opened)
            {
                return new StateExport(actor, open.Export, opened, failed => run.Unstorable[(group, replica.Id)] = failed)
                {
                    IsStale = verified is null,
                    Group = open.Group,
                    Confirmation = ConfirmAsync(system, client, witnessed, opened.Index, replica.Id),
                };
            }

            failures.Add((replica.Id, (RaftFailure)response));
        }

        var reasons = string.Join("; ", failures.GroupBy(static failed => failed.Failure.Message).Select(
            static same => $"{string.Join(", ", same.Select(static failed => failed.Server))}: {same.Key}"));

        if (survivors?.FindUnappliedLog() is { } unapplied)
        {
            // A majority may yet elect a leader, which applies the log.
            var message = $"{unapplied} ({reasons}). {Survivors.Remedy}";
            throw new RaftRequestException(survivors.AreMajority ? new SnapshotNotFound(message) : new InvalidRequest(message));
        }

        // A replica that is down has the same state as the majority, so waiting for it would not help.
        var refusals = failures.Count(static failed => failed.Failure is StateMachineFailed or { IsPermanent: true });
        throw new RaftRequestException(2 * refusals > replicas.Count
            ? new InvalidRequest(reasons)
            : new SnapshotNotFound($"no replica of '{group}' can serve a backup ({reasons})"));
    }

    /// <summary>Asks the exporting replica once, for a progress estimate. Returns null unless it responds soon.</summary>
    public async Task<T?> TryAskAsync<T>(IRaftRequest request, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return await server.AskRemoteAsync(request, ProbeTimeout, cancellationToken).ConfigureAwait(false) as T;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    /// <summary>Enumerates the state machine's blocks. Each is valid until the next one is requested.</summary>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> BlocksAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var frames = new FrameReader();
        var offset = 0L;
        var checksum = 0u;
        var reads = new Queue<Task<IRaftReply>>();
        var isLast = false;
        for (var number = 0L; !isLast; number++)
        {
            // The window opens gradually, because a small state fits into one chunk.
            while (reads.Count < Math.Min(number + 1, ReadExport.Window))
            {
                reads.Enqueue(ReadAsync(number + reads.Count, cancellationToken));
            }

            var response = await reads.Dequeue().ConfigureAwait(false);
            if (response is StateMachineFailed unstorable)
            {
                // The next attempt tries the other replicas, which may run another build.
                onUnstorable(unstorable);
                throw new RaftRequestException(new SnapshotNotFound(unstorable.Reason));
            }

            var chunk = response as ExportChunk ?? throw new RaftRequestException((RaftFailure)response);
            var bytes = chunk.Bytes;
            offset = offset + bytes.Length;
            checksum = Crc32C.Continue(checksum, bytes.Span);
            if (checksum != chunk.Checksum)
            {
                throw new RaftRequestException(new SnapshotNotFound($"the chunk before byte {offset} was damaged in transit"));
            }

            isLast = chunk.IsLast;
            while (frames.TryRead(ref bytes, out var block))
            {
                yield return block;
            }
        }
    }

    /// <summary>Names a cut link as the cause of a failure. A detour would not help, because a majority must confirm.</summary>
    private static async Task<LeaderVerified?> VerifyLeaderAsync(ActorSystem system, RaftClient client, BackupRun run)
    {
        try
        {
            return await run.VerifyLeaderAsync(client).ConfigureAwait(false);
        }
        catch (RaftRequestException failure) when (!failure.IsPermanent)
        {
            var request = new GetLeader { MayBeForwarded = true };
            if (await TryRequestAsync<LeaderInfo>(client, request, ProbeTimeout, run.CancellationToken).ConfigureAwait(false)
                is not LeaderInfo { LeaderId: var id, LeaderAddress: { } address })
            {
                throw;
            }

            var leader = RaftClient.ResolveServer(system, address, client.Settings.Group);
            if (await ProbeAsync(leader, isLocal: false, run.CancellationToken).ConfigureAwait(false) is null)
            {
                throw;
            }

            throw new RaftRequestException(new Unavailable(
                $"the leader {id} responds only through another member. Check the link to {id}, or back up from another site"));
        }
    }

    private static async Task<string?> ProbeAsync(IActorRef actor, bool isLocal, CancellationToken cancellationToken) =>
        isLocal || await AskAsync(actor, new GetLeader(), ProbeTimeout, cancellationToken).ConfigureAwait(false) is LeaderInfo
            ? null
            : Survivors.NotRunning;

    private static async Task<Survivors> SurveyAsync(
        ActorSystem system, string group, Configuration members, CancellationToken cancellationToken)
    {
        var local = RaftExtension.Get(system).Servers.Find(started => started.Settings.Group == group);
        var responses = await Task.WhenAll(members.Servers.Select(member => AskAsync(
            member.Id == local?.Settings.ServerId ? local.Actor : RaftClient.ResolveServer(system, member.Address, group),
            new GetStatus(), ProbeTimeout, cancellationToken))).ConfigureAwait(false);
        return new Survivors(members, [.. responses.OfType<RaftStatus>().Where(status => status.Identity == members.Identity)]);
    }

    private static async Task<IRaftReply> TryRequestAsync<T>(
        RaftClient client, IRaftRequest request, TimeSpan timeout, CancellationToken cancellationToken)
        where T : class, IRaftReply
    {
        try
        {
            return await client.RequestAsync<T>(request, timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftRequestException failed)
        {
            return failed.Failure;
        }
    }

    private static async Task<(CopyVerdict, string)> ConfirmAsync(
        ActorSystem system, RaftClient client, IRaftReply witnessed, long index, ServerId exporter)
    {
        if (witnessed is RaftFailure failure)
        {
            return (CopyVerdict.NoMajority, $"the replicas were not compared: {failure.Message}");
        }

        // A request that was resent has several entries, and the export belongs to the first.
        var entry = (StateWitnessed)witnessed with { Index = index };
        Func<string, IActorRef> resolve = address => RaftClient.ResolveServer(system, address, client.Settings.Group);
        var result = new ResponseTask(client.Actor, static _ => true, client.Environment);
        var props = Props.Create(() => new ConfirmationActor(entry, exporter, resolve, result));
        system.ActorOf(props, $"confirmation-{client.Environment.NewId()}");
        var confirmation = (Confirmation)await result.Response.ConfigureAwait(false);
        var verdict = confirmation.Judge(confirmation.HashOf(exporter));
        return (verdict, confirmation.Explain(verdict));
    }

    private static async Task<IRaftReply> AskAsync(
        IActorRef actor, IRaftRequest request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            var response = await actor.AskRemoteAsync(request, timeout, cancellationToken).ConfigureAwait(false);
            return response is ExportChunk or LeaderInfo or RaftStatus or RaftFailure
                ? (IRaftReply)response
                : new SnapshotNotFound($"the server sent the unexpected response {response}");
        }
        catch (AskTimeoutException)
        {
            return new SnapshotNotFound($"the server did not respond within {timeout.TotalSeconds:0} s");
        }
    }

    private Task<IRaftReply> ReadAsync(long chunk, CancellationToken cancellationToken) =>
        AskAsync(server, new ReadExport(id, chunk), ResponseTimeout, cancellationToken);
}
