namespace Raft.Benchmarks.Load;

/// <summary>Decides which of a client's requests are reads: a fixed percentage, spread evenly.</summary>
internal sealed class ReadWriteMix(int client, int percentReads)
{
    // Each client starts at a different offset, so that the clients do not all write at once.
    private int _sum = client * 37 % 100;

    public bool NextIsRead()
    {
        _sum += percentReads;
        if (_sum < 100)
        {
            return false;
        }

        _sum -= 100;
        return true;
    }
}
