namespace Raft.Hosting.Health;

/// <summary>
/// Runs a check that reads files, on at most one thread. A read from a hung mount cannot be cancelled, so a thread per health
/// request would starve the process.
/// </summary>
/// <param name="subject">What is read, such as "the key file".</param>
/// <param name="check">Describes a problem, or returns null.</param>
internal sealed class NextStartCheck(string subject, Func<string?> check)
{
    private readonly Lock _gate = new();
    private Task<string?>? _run;

    /// <summary>Runs the check, or joins the run in progress. A check that does not end in time has not passed.</summary>
    public async Task<string?> FindProblemAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await StartOrJoin().WaitAsync(timeout, cancellationToken);
        }
        catch (TimeoutException)
        {
            return $"{subject} could not be read within {timeout.TotalSeconds:0} s, so the next start may hang; check the mount";
        }
    }

    private Task<string?> StartOrJoin()
    {
        lock (_gate)
        {
            if (_run is null || _run.IsCompleted)
            {
                _run = Task.Run(check);
            }

            return _run;
        }
    }
}
