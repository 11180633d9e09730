namespace Raft.Persistence.Migration;

/// <summary>Cuts items into what one command holds.</summary>
internal static class Batches
{
    /// <summary>Batches of at most so many bytes; an item that is larger comes alone.</summary>
    public static IEnumerable<ImmutableArray<T>> InBatches<T>(this IEnumerable<T> items, int maxBytes, Func<T, int> sizeOf)
    {
        var (batch, bytes) = (ImmutableArray.CreateBuilder<T>(), 0);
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
