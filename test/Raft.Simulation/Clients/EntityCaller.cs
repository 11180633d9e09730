using Raft.Persistence.Messages;
using Raft.Simulation.Groups;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// Sends entity requests without a session, and retries until a response arrives. A command may therefore be applied several
/// times, and some duplicates arrive seconds after the response.
/// </summary>
internal sealed class EntityCaller(
    SimulatedWorld world, RequestSender caller, History history, ClientLoad load, SeededRandom random)
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(150);

    private readonly double _duplicateRate = random.Pick(0.05, 0.4);

    public void Apply(EntityCommand command, Action<EntityResult> onResponse) => Ask(() => RequestOf(command), response =>
    {
        if (random.Chance(_duplicateRate))
        {
            SendLate(command);
        }

        onResponse(response);
    });

    /// <summary>Sends a command after a delay and ignores its response.</summary>
    public void SendLate(EntityCommand command) => world.Schedule(
        random.Between(TimeSpan.FromTicks(1), TimeSpan.FromSeconds(random.Pick(0.1, 3))),
        null,
        () => caller.Ask(RequestOf(command), load.FollowsHintRate, static _ => { }));

    public void Read(EntityQuery query, ReadConsistency consistency, Action<EntityResult> onResponse) =>
        Ask(() => new Read((ReadOnlyMemory<byte>)EntityTable.Wrap(EntityCodec.Encode(query)), consistency), onResponse);

    private Apply RequestOf(EntityCommand command) => new(EntityTable.ToBytes(history.NextId(), command));

    private void Ask(Func<IRaftRequest> next, Action<EntityResult> onResponse)
    {
        var (isCompleted, attempts) = (false, 0);
        Attempt(0);

        // Both a failure response and the timeout of an attempt schedule the next attempt. Only whichever happens first takes
        // effect.
        void Attempt(int number)
        {
            if (isCompleted || number != attempts)
            {
                return;
            }

            attempts++;
            world.Schedule(load.RequestTimeout, null, () => Attempt(number + 1));
            caller.Ask(next(), load.FollowsHintRate, response =>
            {
                if (response is RaftFailure)
                {
                    world.Schedule(PauseAfterFailure, null, () => Attempt(number + 1));
                }
                else if (!isCompleted)
                {
                    isCompleted = true;
                    var result = response is Applied applied ? applied.Result : ((ReadResult)response).Result;
                    onResponse(EntityCodec.DecodeResult((ReadOnlyMemory<byte>)result!));
                }
            });
        }
    }
}
