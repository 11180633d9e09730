using Raft.Persistence.Messages;
using Raft.Simulation.Groups;
using Raft.Simulation.Invariants;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// A simulated application process that runs one incarnation of a persistent entity at a time, plus a projection of the
/// events. There are few entities, so incarnations in different processes conflict. Events are deleted often to keep the
/// state small, because some seeds transfer snapshots in 100-byte chunks.
/// </summary>
internal sealed class EntityClient : ISimulatedClient
{
    private readonly SimulatedWorld _world;
    private readonly EntityRules _rules;
    private readonly EntityCaller _caller;
    private readonly SeededRandom _random;
    private readonly TimeSpan _thinkTime;
    private readonly string? _tag;
    private readonly int _number;
    private string _entity = string.Empty;
    private int _incarnation;
    private int _changes;
    private long _highest;
    private long _offset;
    private bool _isFinishing;

    public EntityClient(SimulatedWorld world, CheckedGroup group, ClientLoad load, History history, int number)
    {
        var name = $"entities-{number}";
        (_world, _rules, _number, _random) = (world, group.Rules.Entities, number, SeededRandom.Stream(world.Seed, name));
        _caller = new EntityCaller(world, new RequestSender(world, group, history, name, _random), history, load, _random);
        (_thinkTime, _tag) = (TimeSpan.FromMilliseconds(_random.Pick(150, 600)), _random.Pick(null, "t"));
        ScheduleAfterThinkTime(StartIncarnation);
    }

    public bool IsFinished { get; private set; }

    public string PendingDescription => $"entity {_entity} of process {_number} has not completed its final recovery";

    public void Finish() => _isFinishing = true;

    private void ScheduleAfterThinkTime(Action act) =>
        _world.Schedule(_random.Around(_thinkTime) + TimeSpan.FromTicks(1), null, act);

    private void StartIncarnation()
    {
        (_entity, _incarnation) = (_random.Pick("a", "a", "b"), _incarnation + 1);
        Recover(new ReadHistory(_entity, 1, long.MaxValue, long.MaxValue, _isFinishing ? 65536 : _random.Pick(200, 65536)));
    }

    private void Recover(ReadHistory read)
    {
        var (acknowledged, isLast) = (_rules.GetAcknowledged(_entity), _isFinishing);
        _caller.Read(read, ReadConsistency.Follower, response =>
        {
            var page = (HistoryPage)response;
            _rules.CheckRecovered(read, acknowledged, page);
            _highest = Math.Min(read.To, page.Highest);
            if (page is { HasMore: true, Events: [.., var last] })
            {
                Recover(read with { From = last.Data.Number + 1, To = _highest });
            }
            else if (isLast)
            {
                IsFinished = true;
            }
            else
            {
                ScheduleAfterThinkTime(Act);
            }
        });
    }

    private void Act()
    {
        var act = _isFinishing ? StartIncarnation
            : _highest - _rules.GetAcknowledged(_entity).DeletedTo > 12 ? Delete
            : _random.Pick<Action>(Write, Write, Write, Write, Write, Project, Project, DieWhileWriting, ChangeSnapshots);
        act();
    }

    /// <summary>
    /// Creates the entity's next write. It skips some sequence numbers, as happens when the journal rejects an event.
    /// </summary>
    private AppendEvents NextWrite()
    {
        var number = _highest;
        var events = Enumerable.Range(0, _random.Pick(1, 1, 3))
            .Select(_ => new EventData(
                number += _random.Pick(1, 1, 1, 2), 0, 0, string.Empty, string.Empty, RandomPayload(),
                _random.Chance(0.5) ? ["t"] : []));
        return new AppendEvents([new EntityWrite(_entity, $"{_number}.{_incarnation}", _highest, [.. events])]);
    }

    private byte[] RandomPayload() => [(byte)_random.Next(256)];

    private void Write()
    {
        var append = NextWrite();
        _caller.Apply(append, response =>
        {
            if (response is EventsAppended { Results: [{ Status: EntityWriteStatus.Stored }] })
            {
                _highest = append.Writes[0].Events[^1].Number;
                _rules.RecordAcknowledged(_entity, _highest, 0);
                ScheduleAfterThinkTime(Act);
            }
            else
            {
                StartIncarnation();
            }
        });
    }

    private void DieWhileWriting()
    {
        _caller.SendLate(NextWrite());
        StartIncarnation();
    }

    private void Delete()
    {
        var to = _highest - _random.Pick(0, 3, 8);
        _caller.Apply(new DeleteEvents(_entity, to), _ =>
        {
            _rules.RecordAcknowledged(_entity, 0, to);
            ScheduleAfterThinkTime(Act);
        });
    }

    private void ChangeSnapshots()
    {
        var id = new Guid(++_changes, (short)_number, 0, new byte[8]);
        var header = new SnapshotHeader(_highest % 3, 0, 0, string.Empty, _random.Pick(1, 2));
        Send(_random.Chance(0.7)
            ? new SaveSnapshotPart(_entity, id, 0, header, 0, RandomPayload())
            : new DeleteSnapshotRange(_entity, id, 0, new SnapshotRange(0, header.Number, 0, 0)));
    }

    private void Send(SnapshotChange change) => _caller.Apply(change, response =>
    {
        switch (change, response)
        {
            case ({ Revision: 0 }, RevisionOutdated outdated) when !_isFinishing:
                Send(change with { Revision = outdated.Revision });
                break;
            case (SaveSnapshotPart { Part: 0, Header.Parts: 2 } save, SnapshotsChanged changed) when !_isFinishing:
                Send(save with { Revision = changed.Revision, Part = 1, Bytes = RandomPayload() });
                break;
            default:
                ScheduleAfterThinkTime(Act);
                break;
        }
    });

    /// <summary>
    /// Reads the projection's next page of events from any server, including one that has not yet reached the projection's
    /// offset.
    /// </summary>
    private void Project()
    {
        var read = new ReadEvents(_tag, _offset, _offset + 50, _random.Pick(200, 65536));
        _caller.Read(read, ReadConsistency.Stale, response =>
        {
            var page = (EventPage)response;
            _rules.CheckProjected(read, page);
            _offset = page.Reached;
            ScheduleAfterThinkTime(Act);
        });
    }
}
