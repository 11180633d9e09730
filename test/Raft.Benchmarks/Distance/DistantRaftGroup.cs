using System.Net.Http.Json;
using System.Text.Json;

namespace Raft.Benchmarks.Distance;

/// <summary>Three hosts, or three of <see cref="DictionaryApplication"/>, with the default settings.</summary>
/// <param name="directory">The directory for their files.</param>
/// <param name="command">The executable and its arguments.</param>
internal sealed class DistantRaftGroup(string directory, params string[] command) : DistantGroup(directory)
{
    public override HttpRequestMessage NewQuota(int server) => new(HttpMethod.Put, $"{UrlOf(server)}/quota?size=2GiB");

    public override HttpRequestMessage NewPut(int server, string key, byte[] value) =>
        new(HttpMethod.Put, $"{UrlOf(server)}/kv/{key}") { Content = new ByteArrayContent(value) };

    public override HttpRequestMessage NewGet(int server, string key) => new(HttpMethod.Get, $"{UrlOf(server)}/kv/{key}");

    public override HttpRequestMessage NewWatch(int server, string key) =>
        new(HttpMethod.Get, $"{UrlOf(server)}/watch?prefix={key}");

    public override async Task<bool> IsLeaderAsync(HttpClient http, int server) =>
        (await http.GetFromJsonAsync<JsonElement>($"{UrlOf(server)}/status")).GetProperty("leader").GetString()
            == $"n{server + 1}";

    protected override string[] CommandOf(int index) =>
    [
        "env",
        $"Host__HttpUrl={UrlOf(index)}",
        "Host__Insecure=http",
        "Raft__AutoInit=true",
        $"Raft__ServerId=n{index + 1}",
        $"Raft__Servers={string.Join(',', Ports.Select(static (port, i) => $"n{i + 1}@{DelayLine.Far}:{port}"))}",
        $"Raft__Listen={DelayLine.Near}:{Ports[index]}",
        $"Raft__Storage__Directory={DirectoryOf(index)}",
        "Raft__Hocon=raft.tls.insecure = on",
        .. command,
    ];
}
