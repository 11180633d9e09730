using System.Globalization;

namespace Raft.Benchmarks.Load;

/// <summary>
/// The writing clients of one server process in the partition benchmarks, used for both RaftAkka and Kommander.
/// </summary>
internal static class PartitionClients
{
    public const int Bytes = 256;

    /// <summary>The partition ID that means that each command goes to a random partition.</summary>
    public const int AnyPartition = -1;

    /// <summary>Runs the clients, and returns one encoded result per partition.</summary>
    /// <param name="arguments">The duration in seconds, the number of clients per partition, and the partition IDs.</param>
    /// <param name="writeAsync">Commits a command in a partition, and returns whether it succeeded.</param>
    public static async Task<string> RunAsync(string[] arguments, Func<int, byte[], Task<bool>> writeAsync)
    {
        var numbers = Array.ConvertAll(arguments, static argument => int.Parse(argument, CultureInfo.InvariantCulture));
        var results = await Task.WhenAll(numbers[2..].Select(partition => AwaitingClients.RunAsync(
            clients: numbers[1], Bytes, percentReads: 0, warmUp: 0, seconds: numbers[0],
            static () => throw new NotSupportedException(), command => writeAsync(partition, command))));
        return string.Join('|', results.Select(static result => result.Encode()));
    }
}
