using Raft.Benchmarks.Coordination;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>The time per turn of the lock of <see cref="CoordinationCommand"/>, which another build can run too.</summary>
internal sealed class LockTurns(CoordinationProcesses group) : IExperiment
{
    public async Task<(string, double)[]> RunAsync()
    {
        if (!group.Running.Any())
        {
            group.StartAll();
            await CoordinationCommand.RunTogetherAsync(group, "lock", seconds: 12);
        }

        return
        [
            ("one caller, µs per turn", 1e6 / await CoordinationCommand.RunAloneAsync(group, seconds: 2)),
            ("32 callers, µs per turn", 1e6 / await CoordinationCommand.RunTogetherAsync(group, "lock", seconds: 2)),
        ];
    }

    public void Dispose() => group.Dispose();
}
