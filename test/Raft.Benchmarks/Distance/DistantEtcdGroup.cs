using System.Net.Http.Json;
using System.Text;
using System.Text.Json;

namespace Raft.Benchmarks.Distance;

/// <summary>Three members of etcd with the default settings, called through their JSON gateway.</summary>
internal sealed class DistantEtcdGroup(string directory, string executable) : DistantGroup(directory)
{
    public override bool ReplacesDisks => false;

    public override HttpRequestMessage NewPut(int server, string key, byte[] value) =>
        NewRequest(server, "kv/put", new { key = Encoding.UTF8.GetBytes(key), value });

    public override HttpRequestMessage NewGet(int server, string key) =>
        NewRequest(server, "kv/range", new { key = Encoding.UTF8.GetBytes(key) });

    public override HttpRequestMessage NewWatch(int server, string key) =>
        NewRequest(server, "watch", new { create_request = new { key = Encoding.UTF8.GetBytes(key) } });

    public override async Task<bool> IsLeaderAsync(HttpClient http, int server)
    {
        using var request = NewRequest(server, "maintenance/status", new { });
        using var response = await http.SendAsync(request);
        var status = await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
        return status.GetProperty("leader").GetString() == status.GetProperty("header").GetProperty("member_id").GetString();
    }

    protected override string[] CommandOf(int index) =>
    [
        executable,
        $"--name=n{index + 1}",
        $"--data-dir={DirectoryOf(index)}",
        "--logger=zap",
        "--log-level=error",
        $"--listen-peer-urls=http://{DelayLine.Near}:{Ports[index]}",
        $"--initial-advertise-peer-urls=http://{DelayLine.Far}:{Ports[index]}",
        $"--initial-cluster={string.Join(',', Ports.Select(static (port, i) => $"n{i + 1}=http://{DelayLine.Far}:{port}"))}",
        $"--listen-client-urls={UrlOf(index)}",
        $"--advertise-client-urls={UrlOf(index)}",
    ];

    private HttpRequestMessage NewRequest(int server, string path, object body) =>
        new(HttpMethod.Post, $"{UrlOf(server)}/v3/{path}")
        {
            Content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(body)),
        };
}
