namespace Raft.Hosting.Health;

/// <summary>
/// Warns when this server's replica of a group approaches its quota. It reads the usage that it publishes after each batch of
/// commands, so it needs no quorum and cannot time out.
/// </summary>
internal static class QuotaHealth
{
    private const int WarningPercent = 75;

    /// <summary>Checks the level that a replica has published. Returns a description of the problem, or null.</summary>
    public static string? FindProblem(string group, QuotaLevel? level)
    {
        if (level is null)
        {
            return null;
        }

        if (!level.IsKnown)
        {
            return $"the usage of '{group}' is unknown, because its replica has not loaded its state";
        }

        if (100 * (Int128)level.UsedBytes / level.QuotaBytes is var percent && percent >= WarningPercent)
        {
            var source = level.IsOfRows ? "raft.transactions.quota" : "docs/guide/collections.md, Quota";
            return $"{level.UsedBytes} bytes of the quota of {level.QuotaBytes} are in use ({percent}%); "
                + $"remove data, or raise the quota if every server has the memory ({source})";
        }

        return null;
    }
}
