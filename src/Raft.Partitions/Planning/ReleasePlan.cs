using Raft.Partitions.Messages;
using Raft.Partitions.Model;
using Raft.Tables.Schemas;

namespace Raft.Partitions.Planning;

/// <summary>
/// Decides what the map says about the releases of a typed state machine. It collects the schemas of all partitions' data, and
/// lets a migration begin once every replica of every partition has passed its data check.
/// </summary>
internal sealed class ReleasePlan
{
    // The schemas of timers and messages come and go with them, and each change of the map is sent to all servers.
    private static readonly TimeSpan RemovalInterval = TimeSpan.FromMinutes(1);

    private Dictionary<int, PartitionSchemas> _schemas = [];
    private PartitionMap? _previous;
    private TimeSpan _removalDueAt;

    /// <summary>Lists the leaders whose schemas have changed since they were read.</summary>
    public IEnumerable<Leadership> ListOutdated(PartitionMap map, Survey survey) =>
        LeadersOf(map, survey).OfType<Leadership>().Where(leader => leader.Status.SchemaDigest != 0 && !IsKnown(leader));

    public void Record(int partition, PartitionSchemas schemas) => _schemas[partition] = schemas;

    /// <summary>Returns the change of the map that is due after a polling round, or null.</summary>
    public MapCommand? Next(PartitionMap map, Survey survey, int replicas)
    {
        // A slot that moves during a round may be in neither partition's report.
        var isStable = _previous is not null && !IsMoving(_previous) && !IsMoving(map)
            && _previous.Owners.SequenceEqual(map.Owners);
        _previous = map;
        _schemas = _schemas.Where(one => map.Owners.Contains(one.Key)).ToDictionary();
        var leaders = LeadersOf(map, survey);
        if (!leaders.Exists(static leader => leader?.Status.SchemaDigest > 0))
        {
            return null;
        }

        // A migration that has begun in one partition, as in a new group or before the map was lost, must reach the others.
        var begun = leaders.Max(static leader => leader?.Status.Configuration.StateMachineVersion ?? 0);
        var confirmed = isStable && HasAllReplicas(map, leaders, replicas)
            ? leaders.Min(static leader => leader?.Status.ConfirmedVersion ?? 0)
            : 0;
        var version = Math.Max(begun, confirmed);
        if (map.ApprovedVersion is null || version > map.ApprovedVersion)
        {
            return new ApproveVersion(map.Generation, version);
        }

        return NextSchemas(map, survey, areAllKnown: isStable && leaders.TrueForAll(IsKnown));
    }

    private static List<Leadership?> LeadersOf(PartitionMap map, Survey survey) =>
        [.. map.Owners.Distinct().Select(survey.LeaderOf)];

    /// <summary>After a recovery, the only replica may be the only one with the new release.</summary>
    private static bool HasAllReplicas(PartitionMap map, List<Leadership?> leaders, int replicas)
    {
        var usable = map.Servers.Count(static server => server is { IsMember: true, Use: not ServerUse.None });
        return leaders.TrueForAll(leader => leader?.Status.Configuration.Servers.Length >= Math.Min(replicas, usable));
    }

    private static bool IsMoving(PartitionMap map) =>
        map.Move is not null || map.Reshaping is not null || map.Partitions.Any(static one => one.UnfinishedMove is not null);

    private bool IsKnown(Leadership? leader) =>
        leader is not null && _schemas.GetValueOrDefault(leader.Partition)?.Digest == leader.Status.SchemaDigest;

    private PublishSchemas? NextSchemas(PartitionMap map, Survey survey, bool areAllKnown)
    {
        var published = PackedSchemas.Unpack(map.Schemas);
        var schemas = SchemaCatalog.Merge(_schemas.Values.Select(static one => PackedSchemas.Unpack(one.Packed)));
        if (areAllKnown && (survey.Now >= _removalDueAt || survey.HasFindings))
        {
            _removalDueAt = survey.Now + RemovalInterval;
        }
        else
        {
            schemas = SchemaCatalog.Merge([published, schemas]);
        }

        return schemas.Equals(published) ? null : new PublishSchemas(map.Generation, PackedSchemas.Pack(schemas));
    }
}
