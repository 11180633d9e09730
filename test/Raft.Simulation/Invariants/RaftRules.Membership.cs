using Raft.Actors.Node;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Log;
using Raft.TestKit.Journal;

namespace Raft.Simulation.Invariants;

/// <summary>The invariants for membership changes (dissertation, chapter 4).</summary>
internal sealed partial class RaftRules
{
    private readonly Dictionary<ServerId, LogEntry> _latestConfigurationEntries = [];
    private readonly List<(long Index, Configuration Configuration)> _configurations = [];
    private readonly Dictionary<long, Configuration> _reportedBeforeCommit = [];
    private Configuration _commitConfiguration = Configuration.Empty;

    /// <summary>The latest configuration that the group has committed.</summary>
    public Configuration Configuration { get; private set; } = Configuration.Empty;

    /// <summary>The log index of the latest committed configuration.</summary>
    public long ConfigurationIndex { get; private set; }

    /// <summary>
    /// Checks that a change reported to an operator is committed. If the leader crashes in the step in which it commits and
    /// reports the change, no other server has seen the commit. In that case a quorum must hold the entry, and the entry later
    /// committed at that index must match the report.
    /// </summary>
    public void CheckChanged(ConfigurationChanged changed)
    {
        if (changed.Index > _committed.LastIndex)
        {
            CheckHeldByQuorum(changed);
            _reportedBeforeCommit[changed.Index] = changed.Configuration;
        }
        else if (!ConfigurationCommittedAt(changed.Index).Equals(changed.Configuration))
        {
            ReportNotCommitted(changed.Index, changed.Configuration);
        }
    }

    private void CheckHeldByQuorum(ConfigurationChanged changed)
    {
        var holders = servers
            .Select(server => DiskOf(server, changed.Configuration)?.Durable)
            .OfType<DurableLog>()
            .Where(log => log.LastIndex >= changed.Index)
            .GroupBy(log => log[changed.Index], static (_, same) => same.Count())
            .DefaultIfEmpty(0)
            .Max();
        if (holders < changed.Configuration.QuorumSize)
        {
            Report(
                $"entry {changed.Index} was reported to an operator as configuration {changed.Configuration}, but it is "
                    + $"durable on only {holders} of its voters");
        }
    }

    private void ReportNotCommitted(long index, Configuration reported) =>
        Report(
            $"entry {index} was reported to an operator as configuration {reported}, but "
                + $"{(ConfigurationCommittedAt(index) is { IsEmpty: false } other ? $"{other} is" : "none is")} committed "
                + "there");

    private Configuration ConfigurationCommittedAt(long index) =>
        _configurations.Find(known => known.Index == index).Configuration ?? Configuration.Empty;

    /// <summary>Checks that a reported bootstrap vote is durable as the server's only vote in term 1.</summary>
    public void CheckBootstrapVote(DiscoveryVoteGranted response)
    {
        // The disk that holds the vote may have been lost while the response was in flight.
        var server = servers.Find(known => known.Id == response.ServerId)!;
        if (!server.AllDisks.Any(disk => disk.Durable.VoteIn(1) == response.Coordinator))
        {
            var vote = server.Disk.Durable.VoteIn(1);
            Report(
                $"server {response.ServerId} reported a bootstrap vote for {response.Coordinator}, but its disk holds a vote "
                    + $"for {(vote.IsNone ? "nobody" : vote)}");
        }
    }

    private void RecordConfiguration(LogEntry entry)
    {
        if (entry.Kind == EntryKind.Configuration)
        {
            (Configuration, ConfigurationIndex) = (ConfigurationCodec.Decode(entry.Data), entry.Index);
            _configurations.Add((ConfigurationIndex, Configuration));
        }

        if (_reportedBeforeCommit.TryGetValue(entry.Index, out var reported)
            && !ConfigurationCommittedAt(entry.Index).Equals(reported))
        {
            ReportNotCommitted(entry.Index, reported);
        }
    }

    /// <summary>
    /// Checks that a node uses the latest configuration in its log, committed or not, including after a truncation. A leader
    /// may append a configuration only after committing the previous one and an entry of its own term, and may change at most
    /// one voter.
    /// </summary>
    private void CheckConfiguration(ServerId server, in NodeObservation? before, in NodeObservation now)
    {
        var log = now.Log;
        if (before is { } old && ReferenceEquals(old.Log, log))
        {
            return;
        }

        var latest = FindLatestConfiguration(server, log);
        if (latest is null)
        {
            CheckCompactedConfiguration(server, now);
            return;
        }

        var configuration = ConfigurationCodec.Decode(latest.Data);
        if (!configuration.Equals(now.Configuration))
        {
            Report(
                $"{server} uses configuration {now.Configuration}, but the latest one in its log is in {latest}: "
                    + $"{configuration}");
        }

        if (now.Role == RaftRole.Leader
            && before is { Role: RaftRole.Leader } leader
            && leader.Term == now.Term
            && latest.Index > leader.Log.LastIndex)
        {
            CheckAppended(server, leader, now, latest, configuration);
        }
    }

    /// <summary>
    /// Checks that a node uses its snapshot's configuration once all configuration entries have been compacted.
    /// </summary>
    private void CheckCompactedConfiguration(ServerId server, in NodeObservation now)
    {
        if (now.Log.BaseIndex > 0 && !now.Configuration.Equals(ConfigurationAt(now.Log.BaseIndex)))
        {
            Report(
                $"{server} uses configuration {now.Configuration}, but {ConfigurationAt(now.Log.BaseIndex)} is committed as "
                    + $"of {now.Log.BaseIndex}, where its log starts");
        }
    }

    private Configuration ConfigurationAt(long index) =>
        _configurations.FindLast(known => known.Index <= index).Configuration ?? Configuration.Empty;

    private void CheckAppended(
        ServerId server, in NodeObservation leader, in NodeObservation now, LogEntry latest, Configuration configuration)
    {
        var log = now.Log;
        if (FindConfigurationBelow(log, latest.Index) is { } previous)
        {
            // The previous configuration may have been committed in this same step.
            if (previous.Index > now.CommitIndex)
            {
                Report(
                    $"{server} changed the configuration in {latest}, but the change in {previous} is not committed (commit "
                        + $"index {now.CommitIndex})");
            }

            var previousVoters = ConfigurationCodec.Decode(previous.Data).Voters;
            if (previousVoters.Except(configuration.Voters).Count() + configuration.Voters.Except(previousVoters).Count() > 1)
            {
                Report(
                    $"{server} changed more than one voter in {latest}: from {ConfigurationCodec.Decode(previous.Data)} to "
                        + $"{configuration}");
            }
        }

        if (leader.CommitIndex >= log.BaseIndex && log.TermAt(leader.CommitIndex) != leader.Term)
        {
            Report(
                $"{server} changed the configuration in {latest}, but has not committed an entry of term {leader.Term} yet "
                    + $"(only {DescribeEntry(log, leader.CommitIndex)})");
        }
    }

    /// <summary>
    /// Returns the latest configuration entry in a log. If the previously found entry is still present, the search stops
    /// there.
    /// </summary>
    private LogEntry? FindLatestConfiguration(ServerId server, LogView log)
    {
        var previous = _latestConfigurationEntries.GetValueOrDefault(server);
        var isStillInLog = previous is not null
            && previous.Index >= log.FirstIndex
            && previous.Index <= log.LastIndex
            && ReferenceEquals(log.SlotAt(previous.Index).Entry, previous);
        var found = FindConfigurationBelow(log, log.LastIndex + 1, isStillInLog ? previous!.Index : log.FirstIndex);
        if (found is not null)
        {
            _latestConfigurationEntries[server] = found;
        }

        return found;
    }

    private static LogEntry? FindConfigurationBelow(LogView log, long index, long from = 0)
    {
        for (var at = index - 1; at >= Math.Max(from, log.FirstIndex); at--)
        {
            if (log.SlotAt(at).Kind == EntryKind.Configuration)
            {
                return log[at];
            }
        }

        return null;
    }
}
