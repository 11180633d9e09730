using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Collections;
using Raft.Hosting;
using Raft.Tests.Documentation;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Collections;

/// <summary>
/// Three in-process hosts with real sockets and files, configured by the code that the documentation shows.
/// </summary>
public sealed class CollectionsGroup : IAsyncLifetime, IDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private static readonly X509Certificate2 KeyCertificate = CreateCertificate("keys");

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = HostGroup.FreePorts(3);
    private readonly IHost[] _hosts = new IHost[3];

    public IServiceProvider this[int server] => _hosts[server].Services;

    public static async Task<List<T>> TakeAsync<T>(IAsyncEnumerable<T> source, int count)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        await using var next = source.GetAsyncEnumerator(timeout.Token);
        var items = new List<T>();
        while (items.Count < count && await next.MoveNextAsync())
        {
            items.Add(next.Current);
        }

        return items;
    }

    public RaftClient Client(int server) => new(this[server].GetRequiredKeyedService<RaftClient>("collections").Actor, Timeout);

    public IReplicatedDictionary<string, TValue> Open<TValue>(string name, int server = 0)
        where TValue : notnull => new ReplicatedDictionary<string, TValue>(Client(server), name);

    /// <summary>Creates a certificate that can encrypt data protection keys.</summary>
    public static X509Certificate2 CreateCertificate(string name)
    {
        using var key = RSA.Create(2048);
        return new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
    }

    public Task StartAsync(int server) => Task.Run(() =>
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Raft:ServerId"] = $"n{server}",
            ["Raft:AutoInit"] = "true",
            ["Raft:Servers"] = string.Join(',', _ports.Select(static (port, id) => $"n{id}@127.0.0.1:{port}")),
            ["Raft:Storage:Directory"] = _directory.Path,
            ["Raft:Hocon"] = "akka.stdout-loglevel = OFF",
            ["Shop:Discount"] = "1",
        });
        CollectionsExample.Add(builder, KeyCertificate);
        builder.Services.AddRaft(static raft => raft.AddGroup("own", static () => new BinaryCounter()));
        return (_hosts[server] = builder.Build()).StartAsync().WaitAsync(Timeout);
    });

    public async Task StopAsync(int server)
    {
        using var host = _hosts[server];
        await host.StopAsync();
    }

    public Task InitializeAsync() => Task.WhenAll(Enumerable.Range(0, 3).Select(StartAsync));

    public Task DisposeAsync() => Task.WhenAll(Enumerable.Range(0, 3).Select(StopAsync));

    public void Dispose() => _directory.Dispose();
}
