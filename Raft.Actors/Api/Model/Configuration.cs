namespace Raft.Messages;

/// <summary>
/// The membership of a Raft group: its servers in the order in which they were listed (dissertation, chapter 4). Instances
/// are immutable; each membership change appends a new configuration to the log.
/// </summary>
public sealed class Configuration : IEquatable<Configuration>
{
    /// <summary>The configuration without servers, which a server has until it is bootstrapped or added to a group.</summary>
    public static readonly Configuration Empty = new([]);

    /// <summary>Creates a configuration.</summary>
    /// <param name="servers">The servers. Their order is preserved.</param>
    /// <param name="identity">The group's identity. The default is none, for a group that has not been bootstrapped.</param>
    /// <param name="stateMachineVersion">
    /// The state machine version of the commands that follow this configuration in the log. The default is 0.
    /// </param>
    /// <exception cref="ArgumentException">A server has no id, or two servers have the same id or address.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The version is negative.</exception>
    public Configuration(ImmutableArray<Server> servers, GroupIdentity identity = default, int stateMachineVersion = 0)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(stateMachineVersion);
        var ids = new HashSet<ServerId>();
        var addresses = new HashSet<string>(StringComparer.Ordinal);
        foreach (var server in servers)
        {
            if (server.Id.IsNone)
            {
                throw new ArgumentException($"the server at '{server.Address}' has no id", nameof(servers));
            }

            if (!ids.Add(server.Id))
            {
                throw new ArgumentException($"the server id '{server.Id}' is listed twice", nameof(servers));
            }

            if (!addresses.Add(server.Address))
            {
                throw new ArgumentException($"the address '{server.Address}' is listed twice", nameof(servers));
            }
        }

        Servers = servers;
        Identity = identity;
        StateMachineVersion = stateMachineVersion;
        Voters = [.. servers.Where(static server => server.Suffrage == Suffrage.Voter).Select(static server => server.Id)];
    }

    /// <summary>The group's identity; none if the group has not been bootstrapped.</summary>
    public GroupIdentity Identity { get; }

    /// <summary>
    /// The state machine version of the commands that follow this configuration in the log
    /// (<see cref="IVersionedStateMachine"/>). It never decreases.
    /// </summary>
    public int StateMachineVersion { get; }

    /// <summary>All servers, both voters and nonvoters.</summary>
    public ImmutableArray<Server> Servers { get; }

    /// <summary>The ids of the voters.</summary>
    public ImmutableArray<ServerId> Voters { get; }

    /// <summary>Whether the configuration has no servers, as before a server is bootstrapped or added to a group.</summary>
    public bool IsEmpty => Servers.IsEmpty;

    /// <summary>
    /// The number of voters that form a majority; 0 if there are no voters, in which case nothing can be committed.
    /// </summary>
    public int QuorumSize => Quorum.SizeOf(Voters.Length);

    /// <summary>The forced recoveries up to this configuration. Callers cannot see them, so equality ignores them.</summary>
    internal RecoveryHistory Recoveries { get; init; } = RecoveryHistory.None;

    /// <summary>
    /// Whether the group refuses commands and reads, because it is new and may replace a lost one
    /// (docs/internals/membership.md, A new group waits). Callers cannot see it, so equality ignores it.
    /// </summary>
    internal bool IsWaiting { get; init; }

    /// <summary>
    /// The <see cref="GroupLevel"/> from this configuration on. It never decreases. Clients get it in
    /// <see cref="RaftStatus.Upgrade"/> and not here, so equality ignores it.
    /// </summary>
    internal int Level { get; init; } = GroupLevel.First;

    /// <summary>Returns whether a server is a member of this configuration, as a voter or a nonvoter.</summary>
    /// <param name="id">The server's id.</param>
    public bool Contains(ServerId id) => Find(id) is not null;

    /// <summary>Returns whether a server is a voter in this configuration.</summary>
    /// <param name="id">The server's id.</param>
    public bool IsVoter(ServerId id) => Voters.Contains(id);

    /// <summary>
    /// Returns whether a member's votes and acknowledgements are valid with the given journal. They are if the configuration
    /// records that journal or none. A server that lost its disk has a new journal, and no record of its earlier votes and
    /// acknowledgements.
    /// </summary>
    internal bool MatchesJournal(ServerId id, JournalIdentity journal) =>
        Find(id) is { } server && (server.Journal.IsNone || server.Journal == journal);

    /// <summary>Returns whether a server is a voter in this configuration with the given journal.</summary>
    internal bool IsVoter(ServerId id, JournalIdentity journal) => IsVoter(id) && MatchesJournal(id, journal);

    /// <summary>
    /// Returns a copy of this configuration in which a server replaces the one with the same id, or is appended if there is
    /// none.
    /// </summary>
    /// <param name="changed">The server to add or replace.</param>
    /// <exception cref="ArgumentException">The server has no id, or another server has the same address.</exception>
    public Configuration With(Server changed)
    {
        var position = Servers.IndexOf(Find(changed.Id)!);
        var servers = position < 0 ? Servers.Add(changed) : Servers.SetItem(position, changed);
        return Copy(servers, StateMachineVersion);
    }

    /// <summary>Returns a copy of this configuration without a server.</summary>
    /// <param name="id">The id of the server to remove. An unknown id is ignored.</param>
    public Configuration Without(ServerId id) => Copy(Servers.RemoveAll(server => server.Id == id), StateMachineVersion);

    /// <summary>Returns a copy of this configuration with another state machine version.</summary>
    /// <param name="version">The new version.</param>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The version is lower than the current one, whose commands may already be in the log.
    /// </exception>
    internal Configuration WithStateMachineVersion(int version)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, StateMachineVersion);
        return Copy(Servers, version);
    }

    /// <summary>Finds a server by its id.</summary>
    /// <param name="id">The server's id.</param>
    /// <returns>The server, or <see langword="null"/> if it is not a member.</returns>
    public Server? Find(ServerId id)
    {
        foreach (var server in Servers)
        {
            if (server.Id == id)
            {
                return server;
            }
        }

        return null;
    }

    /// <inheritdoc />
    public bool Equals(Configuration? other) =>
        other is not null
        && Identity == other.Identity
        && StateMachineVersion == other.StateMachineVersion
        && Servers.SequenceEqual(other.Servers);

    /// <inheritdoc />
    public override bool Equals(object? obj) => Equals(obj as Configuration);

    /// <inheritdoc />
    public override int GetHashCode() => Servers.Aggregate(17, static (hash, server) => (hash * 31) + server.GetHashCode());

    /// <inheritdoc />
    public override string ToString() =>
        (IsEmpty ? "no servers" : string.Join(", ", Servers))
        + (StateMachineVersion == 0 ? string.Empty : $", version {StateMachineVersion}");

    /// <summary>Returns a copy of this configuration in which the group is no longer <see cref="IsWaiting"/>.</summary>
    internal Configuration Opened() => new(Servers, Identity, StateMachineVersion) { Recoveries = Recoveries, Level = Level };

    internal Configuration AtLevel(int level) =>
        new(Servers, Identity, StateMachineVersion)
        {
            Recoveries = Recoveries,
            IsWaiting = IsWaiting,
            Level = level,
        };

    private Configuration Copy(ImmutableArray<Server> servers, int version) =>
        new(servers, Identity, version) { Recoveries = Recoveries, IsWaiting = IsWaiting, Level = Level };
}
