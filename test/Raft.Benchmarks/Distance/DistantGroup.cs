using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Distance;

/// <summary>Three servers that reach each other over the <see cref="DelayLine"/>, and serve HTTP on loopback.</summary>
internal abstract class DistantGroup(string directory) : ProcessGroup(directory, Servers)
{
    protected const int Servers = 3;

    private readonly int[] _httpPorts = FreePorts(Servers);

    /// <summary>Whether a server that has lost its disk can return by itself.</summary>
    public virtual bool ReplacesDisks => true;

    /// <summary>Creates the request that raises the quota; null if the default is enough.</summary>
    public virtual HttpRequestMessage? NewQuota(int server) => null;

    public abstract HttpRequestMessage NewPut(int server, string key, byte[] value);

    public abstract HttpRequestMessage NewGet(int server, string key);

    /// <summary>Creates a request whose response has a line with each new value of a key, in Base64.</summary>
    public abstract HttpRequestMessage NewWatch(int server, string key);

    public abstract Task<bool> IsLeaderAsync(HttpClient http, int server);

    public string UrlOf(int server) => $"http://127.0.0.1:{_httpPorts[server]}";
}
