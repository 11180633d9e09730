using System.Globalization;

namespace Raft.Benchmarks.Load;

/// <summary>The writers of one process, for our partitions and for Kommander's.</summary>
internal static class PartitionClients
{
    public const int Bytes = 256;

    /// <summary>Stands for a new choice with each command.</summary>
    public const int AnyPartition = -1;

    /// <summary>Runs them, and answers with a result for each partition.</summary>
    /// <param name="words">The seconds, the clients of each partition, and the partitions.</param>
    /// <param name="writeAsync">Has a command committed in a partition; false: that failed.</param>
    public static async Task<string> RunAsync(string[] words, Func<int, byte[], Task<bool>> writeAsync)
    {
        var numbers = Array.ConvertAll(words, static word => int.Parse(word, CultureInfo.InvariantCulture));
        var results = await Task.WhenAll(numbers[2..].Select(partition => AwaitingClients.RunAsync(
            clients: numbers[1], Bytes, percentReads: 0, warmUp: 0, seconds: numbers[0],
            static () => throw new NotSupportedException(), command => writeAsync(partition, command))));
        return string.Join('|', results.Select(static result => result.Encode()));
    }
}
