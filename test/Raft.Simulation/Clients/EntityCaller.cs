using Raft.Persistence.Messages;
using Raft.Simulation.Groups;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// Sends entity requests without a session, and retries until a response arrives. A command may therefore be applied several
/// times, and some duplicates arrive seconds after the response.
/// </summary>
internal sealed class EntityCaller(SimulatedWorld world, Caller caller, History history, ClientLoad load, SeededRandom random)
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(150);

    private readonly double _copyRate = random.Pick(0.05, 0.4);

    public void Apply(EntityCommand command, Action<EntityAnswer> onAnswer) => Ask(() => RequestOf(command), answer =>
    {
        if (random.Chance(_copyRate))
        {
            SendLate(command);
        }

        onAnswer(answer);
    });

    /// <summary>Sends a command after a delay and ignores its response.</summary>
    public void SendLate(EntityCommand command) => world.Schedule(
        random.Between(TimeSpan.FromTicks(1), TimeSpan.FromSeconds(random.Pick(0.1, 3))),
        null,
        () => caller.Ask(RequestOf(command), load.FollowsHintRate, static _ => { }));

    public void Read(EntityQuery query, ReadConsistency consistency, Action<EntityAnswer> onAnswer) =>
        Ask(() => new Read((ReadOnlyMemory<byte>)EntityTable.Wrap(EntityCodec.Encode(query)), consistency), onAnswer);

    private Apply RequestOf(EntityCommand command) => new(EntityTable.ToBytes(history.NextId(), command));

    private void Ask(Func<IRaftRequest> next, Action<EntityAnswer> onAnswer)
    {
        var (isAnswered, attempts) = (false, 0);
        Attempt(0);

        // Both a failure and a timeout trigger the next attempt. Only the first of them takes effect.
        void Attempt(int number)
        {
            if (isAnswered || number != attempts)
            {
                return;
            }

            attempts++;
            world.Schedule(load.Patience, null, () => Attempt(number + 1));
            caller.Ask(next(), load.FollowsHintRate, answer =>
            {
                if (answer is RaftFailure)
                {
                    world.Schedule(PauseAfterFailure, null, () => Attempt(number + 1));
                }
                else if (!isAnswered)
                {
                    isAnswered = true;
                    var result = answer is Applied applied ? applied.Result : ((ReadResult)answer).Result;
                    onAnswer(EntityCodec.DecodeAnswer((ReadOnlyMemory<byte>)result!));
                }
            });
        }
    }
}
