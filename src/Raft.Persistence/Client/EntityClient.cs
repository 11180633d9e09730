using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.Dispatch;
using Raft.Actors.Protocol;
using Raft.Actors.Serialization;
using Raft.Partitions.Model;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// The way from the plugins to one group, for any thread. It sends the same command again after a failure or silence. All reads
/// are linearizable. It throws <see cref="RaftPersistenceException"/>.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing.")]
internal sealed class EntityClient
{
    private readonly RaftClient _client;
    private readonly IActorRef? _ownServer;
    private readonly ITimeProvider _clock;

    // A thousand snapshots at once must leave room for events in the leader's intake.
    private readonly SemaphoreSlim _commands = new(64);
    private long _avoidsOwnServerUntil;

    /// <param name="settings">The settings.</param>
    /// <param name="client">A client of the group.</param>
    /// <param name="servers">The servers that wake live queries.</param>
    /// <param name="clock">The clock of deadlines.</param>
    /// <param name="place">The group's place among the partitions, from 0 on.</param>
    /// <param name="ownServer">This process's server, which gets reads first; null sends them to the leader.</param>
    public EntityClient(
        EntitySettings settings, RaftClient client, ImmutableArray<IActorRef> servers, ITimeProvider clock, int place = 0,
        IActorRef? ownServer = null)
    {
        Settings = settings;
        Slots = settings.Partitions > 0 ? SlotRange.Of(place, settings.Partitions) : null;
        Name = Slots is null ? $"'{settings.Group}'" : $"'{settings.Group}' (partition {place + 1})";
        Metrics = new EntityMetrics(settings.Group);
        Changes = new ChangeSignal(servers, ProbeAsync, 5 * settings.ResendAfter);
        (_client, _clock, _ownServer) = (client, clock, ownServer);
    }

    public EntitySettings Settings { get; }

    /// <summary>The slots of the group's entities; null if it is no partition.</summary>
    public SlotRange? Slots { get; }

    /// <summary>The group in an error's words, with quotes.</summary>
    public string Name { get; }

    public EntityMetrics Metrics { get; }

    public ChangeSignal Changes { get; }

    public ILoggingAdapter Logger { get; init; } = NoLogger.Instance;

    /// <summary>The time by which deadlines are given.</summary>
    public TimeSpan Now => _clock.HighResMonotonicClock;

    /// <summary>Reads the result of a command or a query.</summary>
    public static T AnswerOf<T>(object? result)
        where T : EntityAnswer => Expect<T>(Decode(result));

    /// <summary>Whether a read has failed only because the group is unavailable for now.</summary>
    public static bool IsTransient(RaftPersistenceException failure) =>
        failure.InnerException is RaftRequestException { IsPermanent: false };

    /// <summary>For actors: the answer is <see cref="Applied"/> or a <see cref="RaftFailure"/>, once.</summary>
    public void Send(EntityCommand command, TimeSpan timeout, IActorRef answers) =>
        _client.Actor.Tell(new ClientRequest(new Apply(EntityCodec.Encode(command)), timeout) { IsIdempotent = true }, answers);

    /// <summary>Has a command applied, until a deadline by <see cref="Now"/>; without one, within write-timeout.</summary>
    public async Task<T> ApplyAsync<T>(EntityCommand command, TimeSpan? deadline = null, CancellationToken cancellation = default)
        where T : EntityAnswer
    {
        var end = deadline ?? (Now + Settings.WriteTimeout);
        await _commands.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var applied = _client.ApplyIdempotentAsync(EntityCodec.Encode(command), TimeUntil(end), cancellation);
            return AnswerOf<T>((await applied.ConfigureAwait(false)).Result);
        }
        catch (RaftRequestException failure)
        {
            throw FailureOf(failure);
        }
        finally
        {
            _commands.Release();
        }
    }

    /// <summary>Has a query answered, until a deadline by <see cref="Now"/>; without one, within read-timeout.</summary>
    public async Task<T> ReadAsync<T>(EntityQuery query, TimeSpan? deadline = null, CancellationToken cancellation = default)
        where T : EntityAnswer =>
        AnswerOf<T>((await ReadAsync(query, deadline, cancellation).ConfigureAwait(false)).Result);

    /// <summary>Reads within read-timeout, and also returns the log index and the state that the result shows.</summary>
    public async Task<(T Result, ReadPoint Point)> ReadVersionedAsync<T>(EntityQuery query, CancellationToken cancellation)
        where T : EntityAnswer
    {
        var read = await ReadAsync(new ReadVersioned(query), null, cancellation).ConfigureAwait(false);
        if (Decode(read.Result) is Versioned versioned)
        {
            var version = versioned.Version with { Group = read.GroupIdentity };
            return (Expect<T>(versioned.Result), new ReadPoint(read.Index, version));
        }

        // A server of 0.1.0 knows only the plain query. Any other refusal is repeated, and thrown then.
        read = await ReadAsync(query, null, cancellation).ConfigureAwait(false);
        return (AnswerOf<T>(read.Result), new ReadPoint(read.Index, null));
    }

    private static EntityAnswer Decode(object? result)
    {
        try
        {
            return EntityCodec.DecodeAnswer(result is byte[] bytes ? bytes : result as ReadOnlyMemory<byte>? ?? default);
        }
        catch (MalformedMessageException error)
        {
            throw Unreadable(error);
        }
    }

    private static T Expect<T>(EntityAnswer answer)
        where T : EntityAnswer => answer switch
        {
            // An earlier copy may have met another answer.
            NotAccepted refusal =>
                throw new RaftPersistenceException($"The group does not accept it: {refusal.Reason}.", Outcome.Unknown),
            T expected => expected,
            _ => throw Unreadable(new MalformedMessageException($"it is {answer.GetType().Name} and not {typeof(T).Name}")),
        };

    private static RaftPersistenceException Unreadable(MalformedMessageException error) =>
        new($"The group's answer cannot be read: {error.Message}. Its servers must run EntityLog.", Outcome.Unknown, error);

    /// <summary>Reads from this process's server, or else from the leader.</summary>
    private async Task<ReadResult> ReadAsync(EntityQuery query, TimeSpan? deadline, CancellationToken cancellation)
    {
        var timeout = deadline is { } end ? TimeUntil(end) : Settings.ReadTimeout;
        var bytes = EntityCodec.Encode(query);
        if (_ownServer is not null && Now.Ticks >= Volatile.Read(ref _avoidsOwnServerUntil))
        {
            var asked = new AnswerTask(_ownServer, static _ => true);
            _ownServer.Tell(new Read(bytes, ReadConsistency.Follower) { Timeout = Settings.ResendAfter }, asked);
            await ((Task)asked.Answer).WaitAsync(Settings.ResendAfter, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            var answer = asked.Answer.IsCompleted ? await asked.Answer.ConfigureAwait(false) : null;
            if (answer is ReadResult own)
            {
                Metrics.Read("own");
                return own;
            }

            if (answer is null or ReadTimedOut)
            {
                // It may be catching up for minutes. Each page would wait for it first.
                Volatile.Write(ref _avoidsOwnServerUntil, (Now + (5 * Settings.ResendAfter)).Ticks);
            }
        }

        try
        {
            var read = await (query is ReadVersioned
                ? _client.ReadPageAsync(bytes, timeout, cancellation)
                : _client.ReadAsync(bytes, ReadConsistency.Linearizable, timeout, cancellation)).ConfigureAwait(false);
            Metrics.Read("leader");
            return read;
        }
        catch (RaftRequestException failure)
        {
            throw FailureOf(failure);
        }
    }

    private async Task<ReadPoint?> ProbeAsync()
    {
        try
        {
            return (await ReadVersionedAsync<EntityStatistics>(new ReadStatistics(), default).ConfigureAwait(false)).Point;
        }
        catch (RaftPersistenceException failure) when (IsTransient(failure))
        {
            Logger.Warning("Live queries failed to reach their group, and keep waiting. {Reason}", failure.Message);
            return null;
        }
    }

    private TimeSpan TimeUntil(TimeSpan deadline) => deadline - Now is { Ticks: > 0 } left
        ? left
        : throw new RaftPersistenceException($"The time was over before it could be sent to group {Name}.");

    private RaftPersistenceException FailureOf(RaftRequestException failure) =>
        new($"Group {Name} does not serve: {failure.Message}.", failure.Outcome, failure);
}
