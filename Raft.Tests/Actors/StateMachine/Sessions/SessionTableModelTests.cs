using CsCheck;
using Raft.Actors.StateMachine.Sessions;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Sessions;

/// <summary>
/// Checks on random logs that no command is applied twice, that the limits hold, and that batching and snapshots do not
/// affect the outcome.
/// </summary>
public sealed class SessionTableModelTests
{
    private static readonly Gen<Step> GenStep = Gen.Select(
        Gen.Frequency(
            (2, Gen.Const(EntryKind.RegisterSession)),
            (20, Gen.Const(EntryKind.Command)),
            (2, Gen.Const(EntryKind.KeepSessionAlive)),
            (1, Gen.Const(EntryKind.CloseSession)),
            (1, Gen.Const(EntryKind.Noop))),
        Gen.Int[0, 5], Gen.Int[1, 12], Gen.Int[0, 6], Gen.Int[1, 120], Gen.Int[-100, 300], Gen.Bool,
        Gen.Frequency((9, Gen.Const(0)), (1, Gen.Const(1))),
        static (kind, session, sequence, behind, bytes, time, endsBatch, term) => new Step(
            kind, session, sequence, behind, bytes, time, endsBatch, term));

    [Fact]
    [Trait("Category", TestSeed.Category)]
    [Trait("Category", LongTest.Category)]
    public void Commands_apply_at_most_once_with_equal_results_despite_batching_and_snapshots() =>
        GenStep.List[1, 120].TryEach(
            steps =>
            {
                var oneByOne = Play(steps, static (harness, _) => harness.Flush());
                var batches = Play(steps, static (harness, step) => { if (step.EndsBatch) { harness.Flush(); } });
                var restored = Play(steps, static (harness, step) => { if (step.EndsBatch) { harness.Restore(); } });
                Assert.Equal(oneByOne.Applied.Count, oneByOne.Applied.Distinct().Count());
                foreach (var other in new[] { batches, restored })
                {
                    Assert.Equal(oneByOne.Responses.AsEnumerable(), other.Responses);
                    Assert.Equal(oneByOne.Applied, other.Applied);
                    Assert.Equal(Convert.ToHexString(oneByOne.Serialize()), Convert.ToHexString(other.Serialize()));
                }

                return oneByOne.Table.Count <= oneByOne.Limits.MaxSessions
                    && oneByOne.Table.RetainedBytes < oneByOne.Limits.MaxRetainedBytes + oneByOne.Limits.MaxResultBytes;
            },
            inputs: 3000);

    [Fact]
    public void Session_retains_exactly_the_results_from_its_lowest_pending_sequence_whatever_numbers_are_skipped()
    {
        var random = new Random(109);
        var session = new ClientSession(id: 1, timeout: 1000);
        var model = new SortedSet<long>();
        var highest = 0L;
        for (var step = 0; step < 5000; step++)
        {
            highest += random.Next(20) == 0 ? random.NextInt64(1, 1L << 40) : random.Next(1, 3);
            session.Begin(highest);
            session.Complete(highest, new RetainedResult(1, 1, new EncodedPayload(PayloadFormat.Bytes, new byte[3])));
            model.Add(highest);
            var lowest = highest - random.Next(40);

            session.DiscardResultsBelow(lowest);

            model.RemoveWhere(sequence => sequence < lowest);
            Assert.Equal(model, session.Sequences.Order());
            Assert.Equal(3 * model.Count, session.Bytes);
        }
    }

    private static SessionTableHarness Play(List<Step> steps, Action<SessionTableHarness, Step> after)
    {
        var harness = new SessionTableHarness();
        List<long> sessions = [1];
        foreach (var step in steps)
        {
            harness.Now += step.Time;
            harness.Term += step.Term;
            var session = sessions[step.Session % sessions.Count];
            var commandSession = step.Kind switch
            {
                EntryKind.Command => new CommandSession(session, step.Sequence, Math.Max(1, step.Sequence - step.Behind)),
                EntryKind.KeepSessionAlive => new CommandSession(session, step.Sequence, step.Sequence),
                EntryKind.CloseSession => new CommandSession(session, 1, 1),
                _ => null,
            };
            var index = harness.Commit(step.Kind, commandSession, step.Bytes);
            if (step.Kind == EntryKind.RegisterSession)
            {
                sessions.Add(index);
            }

            after(harness, step);
        }

        harness.Flush();
        return harness;
    }

    private sealed record Step(
        EntryKind Kind, int Session, int Sequence, int Behind, int Bytes, int Time, bool EndsBatch, int Term);
}
