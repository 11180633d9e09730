namespace Raft.Persistence.Messages;

/// <summary>Splits items into batches that each fit in one command.</summary>
internal static class Batches
{
    /// <summary>Returns batches of at most the given size in bytes. A larger item gets a batch of its own.</summary>
    public static IEnumerable<ImmutableArray<T>> InBatches<T>(this IEnumerable<T> items, int maxBytes, Func<T, int> sizeOf)
    {
        var batch = ImmutableArray.CreateBuilder<T>();
        var bytes = 0;
        foreach (var item in items)
        {
            var size = sizeOf(item);
            if (batch.Count > 0 && bytes + size > maxBytes)
            {
                yield return batch.DrainToImmutable();
                bytes = 0;
            }

            batch.Add(item);
            bytes += size;
        }

        if (batch.Count > 0)
        {
            yield return batch.DrainToImmutable();
        }
    }
}
