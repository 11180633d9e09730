using System.Text.Json;
using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>A row that some releases cannot use, depending on its grade.</summary>
internal sealed record Permit(int Grade)
{
    public const int Good = 1;

    /// <summary>The third release's migration fails for this grade.</summary>
    public const int Unconvertible = 2;

    /// <summary>The index of <see cref="Defect.FailingIndex"/> fails for this grade.</summary>
    public const int Unindexable = 3;
}

/// <summary>The stored type of a permit in a release with <see cref="Defect.Retyped"/>.</summary>
internal sealed record RetypedPermit(string Grade);

/// <summary>Writes a key's permit without reading it. A repair also removes the cards that have the seat of another.</summary>
internal sealed record SetPermit(string Key, int Grade, bool IsRepair = false) : IRaftCommand;

/// <summary>Writes and repairs the rows that a later release cannot use, and judges what the servers do about them.</summary>
internal sealed class Permits(TypedService service)
{
    public const string Table = nameof(Drawer<>.Permits);

    private static readonly byte[] Prefix = RowKeys.TablePrefix(Table);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "permits");

    // The rows that are certainly in the state, because nothing has rewound it since they were committed.
    private readonly Dictionary<string, (int Grade, int Rewinds)> _committed = [];

    /// <summary>Whether bad rows stay, because a check needs them.</summary>
    public bool AreRepairsPaused { get; set; }

    public bool IsAnyCommitted => Grades.Any();

    private SimulatedCluster Cluster => service.Cluster;

    private bool IsUncertain => service.IsRewinding || service.IsRecovering;

    private IEnumerable<int> Grades =>
        _committed.Values.Where(row => !IsUncertain && row.Rewinds == service.Rewinds.Count).Select(static row => row.Grade);

    /// <summary>Keeps writing permits, mostly during deploys, and repairs all findings once the cluster has healed.</summary>
    public async Task RunAsync()
    {
        var badRate = _random.Pick(0, 0.2, 0.6);
        while (!Cluster.IsHealed)
        {
            var grade = _random.Chance(badRate) ? _random.Pick(Permit.Unconvertible, Permit.Unindexable) : Permit.Good;
            await service.TrySendAsync(new SetPermit(service.Keys[0].Name, grade, IsRepair: _random.Chance(0.5)));
            var seconds = Cluster.Coverage.Running.Contains("release") ? 0.5 : 5;
            await Cluster.DelayAsync(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(seconds)));
        }

        while (true)
        {
            foreach (var key in service.Keys.Where(_ => !AreRepairsPaused && HasFindings()))
            {
                await service.TrySendAsync(new SetPermit(key.Name, Permit.Good, IsRepair: true));
            }

            await Cluster.DelayAsync(TimeSpan.FromSeconds(3));
        }
    }

    public async Task WatchMigrationAsync()
    {
        await Cluster.UntilAsync(() => Grades.Contains(Permit.Unconvertible)
            && service.Group.Leader?.Node?.Configuration.StateMachineVersion > 0);
        Cluster.Report("a migration has begun although a row cannot be converted");
    }

    public bool HasFindings() => service.Group.Leader is { } leader
        && TypedService.FindMachine(leader)?.Rows.Check?.Findings.ConcernRows == true;

    /// <summary>Sees each committed write once.</summary>
    public void OnWritten(RowWrite write)
    {
        if (!write.Key.Span.StartsWith(Prefix))
        {
            return;
        }

        var grade = JsonElement.Parse(RowValue.Decode(write.Value!.Value).Json.Span).GetProperty(nameof(Permit.Grade));
        if (grade.ValueKind != JsonValueKind.Number)
        {
            Cluster.Report("a release has stored a row whose type conflicts with the others");
            return;
        }

        _committed[Convert.ToHexString(write.Key.Span)] = (grade.GetInt32(), IsUncertain ? -1 : service.Rewinds.Count);
        if (grade.GetInt32() != Permit.Good && service.Releases.Values.Distinct().Count() > 1)
        {
            Cluster.Coverage.Add("bad row during a deploy");
        }
    }
}
