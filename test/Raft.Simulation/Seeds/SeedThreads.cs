namespace Raft.Simulation.Seeds;

/// <summary>
/// Runs simulation seeds on dedicated threads, because a simulation must stay on the thread that created it.
/// </summary>
internal static class SeedThreads
{
    /// <summary>Runs each seed once, several at a time, and returns when all have finished.</summary>
    /// <param name="threads">The number of seeds that run concurrently.</param>
    /// <param name="seeds">
    /// The seeds. The sequence is advanced lazily, by one thread at a time, so the caller can end it early.
    /// </param>
    /// <param name="run">Runs a seed on one of the threads.</param>
    /// <exception cref="AggregateException">
    /// Running a seed threw; the inner exceptions name the seeds. No new seed starts after the first failure.
    /// </exception>
    public static void Run(int threads, IEnumerable<ulong> seeds, Action<ulong> run)
    {
        var gate = new Lock();
        var failures = new List<Exception>();
        using var enumerator = seeds.GetEnumerator();
        var running = Enumerable.Range(0, threads).Select(_ => new Thread(RunAll)).ToArray();
        Array.ForEach(running, static thread => thread.Start());
        Array.ForEach(running, static thread => thread.Join());
        if (failures.Count > 0)
        {
            throw new AggregateException(failures);
        }

        void RunAll()
        {
            while (Next() is { } seed)
            {
                try
                {
                    run(seed);
                }
                catch (Exception failure)
                {
                    // An unhandled exception would terminate the process, including the other seeds.
                    Fail(new InvalidOperationException($"seed {seed} cannot be run: {failure.Message}", failure));
                }
            }
        }

        ulong? Next()
        {
            lock (gate)
            {
                try
                {
                    return failures.Count == 0 && enumerator.MoveNext() ? enumerator.Current : null;
                }
                catch (Exception failure)
                {
                    failures.Add(failure);
                    return null;
                }
            }
        }

        void Fail(Exception failure)
        {
            lock (gate)
            {
                failures.Add(failure);
            }
        }
    }

    /// <summary>Returns an endless sequence of consecutive seeds.</summary>
    public static IEnumerable<ulong> From(ulong first)
    {
        for (var seed = first; ; seed++)
        {
            yield return seed;
        }
    }
}
