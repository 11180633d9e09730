using System.Text.Json;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Documentation;

namespace Raft.Tests.Processes;

/// <summary>A folder with samples of everything that one release writes (docs/internals/recorded-releases.md).</summary>
internal sealed class RecordedRelease(string folder, ITestOutputHelper output)
{
    /// <summary>The earliest release that has a recording. Its groups are at level 1.</summary>
    public const string FirstVersion = "0.3.0";

    private const string SessionKey = "by-a-session";

    private static readonly RaftMessageSerializer Serializer = new(null!, Samples.Codec);

    public static string Root { get; } = Path.Combine(RepositoryFiles.Root, "Raft.Tests", "Data", "Releases");

    /// <summary>The versions that have a recording.</summary>
    public static string[] Versions =>
        [.. new DirectoryInfo(Root).GetDirectories().Select(static release => release.Name).Order(StringComparer.Ordinal)];

    /// <summary>The tarball with the directories of the three hosts.</summary>
    public string Servers => Path.Combine(folder, "servers.tar.gz");

    private string Backup => Path.Combine(folder, "all.raftbackup");

    private string Messages => Path.Combine(folder, "messages.txt");

    private string Facts => Path.Combine(folder, "facts.json");

    /// <summary>Returns a host's IP address. The recorded journals contain these, so they must not change.</summary>
    public static string AddressOf(int number) => $"127.31.89.{number}";

    /// <summary>
    /// Records the current build's data. The hosts write some of it to snapshots, and the rest to the log after those
    /// snapshots.
    /// </summary>
    public async Task RecordAsync()
    {
        Directory.CreateDirectory(folder);
        await File.WriteAllLinesAsync(Messages, Samples.All.Select(static sample =>
            $"{sample.Name} {Serializer.Manifest(sample.Message)} {Convert.ToHexString(Serializer.ToBinary(sample.Message))}"));

        await RecordedApplications.RecordAsync(folder);
        using var group = Group();
        await group.StartAsync();
        var first = group.Hosts[0];
        var inSnapshot = await WriteAsync(group, "early");
        foreach (var host in group.Hosts)
        {
            await EventuallyAsync(group, host, HttpMethod.Post, "/snapshots");
            await EventuallyAsync(group, host, HttpMethod.Post, "/groups/locks/snapshots");
        }

        Run(first, "backup", "create", Backup, $"--url={first.Options.Http}");
        var inLog = await WriteAsync(group, "late");
        await File.WriteAllTextAsync(Facts, JsonSerializer.Serialize(new Written(inSnapshot, inLog)));
        foreach (var host in group.Hosts)
        {
            Assert.Equal(0, await host.TerminateAsync());
        }

        await DataTarball.PackAsync(group.Path(string.Empty), Servers);
    }

    /// <summary>Verifies that the current build reads the whole recording.</summary>
    public async Task ReadAsync()
    {
        var messages = await File.ReadAllLinesAsync(Messages);
        Assert.NotEmpty(messages);
        Assert.All(messages.Select(static line => line.Split(' ')), static fields => Assert.Equal(
            Dump.Of(Samples.All.Single(sample => sample.Name == fields[0]).Message),
            Dump.Of(Serializer.Read(Convert.FromHexString(fields[2]), fields[1]))));

        await RecordedApplications.ReadAsync(folder);
        var (inSnapshot, inLog) = JsonSerializer.Deserialize<Written>(await File.ReadAllTextAsync(Facts))!;
        using var group = Group();
        await DataTarball.UnpackAsync(Servers, group.Path(string.Empty));

        // First start one server of each storage kind alone, because a leader would catch up a server that cannot read its
        // snapshot, and hide the failure.
        foreach (var host in group.Hosts.Take(2))
        {
            host.Start();
            await AssertHasKeysAsync(group, host, inSnapshot.Keys);
            Assert.Equal(0, await host.TerminateAsync());
        }

        await group.StartAsync();
        await group.ConvergedAsync(inLog.SessionWrite);
        var first = group.Hosts[0];
        await AssertHasKeysAsync(group, first, [.. inSnapshot.Keys, .. inLog.Keys]);
        foreach (var round in new[] { inSnapshot, inLog })
        {
            Assert.Equal(round.SessionWrite, await PutAsync(group, SessionKey, (round.Session, 1)));
            await EventuallyAsync(group, first, HttpMethod.Put, $"/locks/{round.Lock}?owner={round.Lock}&token={round.Token}");
        }

        Run(first, "backup", "restore", Backup, "--yes", $"--url={first.Options.Http}");
        await AssertHasKeysAsync(group, first, inSnapshot.Keys);
    }

    private static async Task<Round> WriteAsync(HostGroup group, string name)
    {
        var host = group.Hosts[0];
        var held = await EventuallyAsync(group, host, HttpMethod.Post, $"/locks/{name}?owner={name}&ttl-ms=600000");
        string[] keys = [.. Enumerable.Range(10, 20).Select(number => $"key-{name}-{number}")];
        foreach (var key in keys)
        {
            await PutAsync(group, key);
        }

        var session = (await EventuallyAsync(group, host, HttpMethod.Post, "/sessions")).GetProperty("session").GetInt64();
        var index = await PutAsync(group, SessionKey, (session, 1));
        await group.ConvergedAsync(index);
        return new Round(keys, session, index, name, held.GetProperty("token").GetInt64());
    }

    private static async Task<long> PutAsync(HostGroup group, string key, (long, long)? session = null)
    {
        var index = 0L;
        await group.EventuallyAsync(async () =>
        {
            var response = await group.Hosts[0].Client.PutAsync(key, $"value of {key}", session: session);
            Assert.Equal(KnownOutcome.Done, response.Outcome);
            index = response.Index;
        });
        return index;
    }

    private static Task<TimeSpan> AssertHasKeysAsync(HostGroup group, HostProcess host, string[] keys) =>
        group.EventuallyAsync(async () =>
        {
            foreach (var key in keys)
            {
                Assert.Equal($"value of {key}", (await host.Client.GetAsync(key, "stale")).Text);
            }

            Assert.Equal(keys, (await host.Client.ListAsync("key-")).Keys.Keys);
        });

    private static async Task<JsonElement> EventuallyAsync(HostGroup group, HostProcess host, HttpMethod method, string target)
    {
        JsonElement body = default;
        await group.EventuallyAsync(async () =>
        {
            var response = await host.Client.AdministerAsync(method, target);
            Assert.True(response.Status is 200 or 201, $"{method} {target}: {response.Status} {response.Text}");
            body = JsonSerializer.Deserialize<JsonElement>(response.Text);
        });
        return body;
    }

    private static void Run(HostProcess host, params string[] arguments)
    {
        var (code, text) = host.Run(arguments);
        Assert.True(code == 0, text);
    }

    /// <summary>Creates the group. n2 stores its data in SQLite, and the others in files.</summary>
    private HostGroup Group() => new(output, AddressOf, static options => options with
    {
        Files = [Path.Combine(RepositoryFiles.Root, "hocon", "locks.conf")],
    });

    private sealed record Written(Round InSnapshot, Round InLog);

    private sealed record Round(string[] Keys, long Session, long SessionWrite, string Lock, long Token);
}
