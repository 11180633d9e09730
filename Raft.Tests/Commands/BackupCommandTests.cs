using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Backups;
using Raft.Backups.Stores;
using Raft.Collections;
using Raft.Commands;
using Raft.Hosting;
using Raft.Tests.Backups.Stores;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Commands;

/// <summary>Tests <c>raftctl backup</c> and <see cref="BackupClient"/> with encrypted backups, in each kind of store.</summary>
[Trait("Category", LongTest.Category)]
public sealed class BackupCommandTests : IDisposable
{
    private const string KeyVariable = "Raft__Backup__EncryptionKey";
    private const string OldKey = ObjectCodecTests.OldKey;
    private const string NewKey = ObjectCodecTests.NewKey;

    private readonly TemporaryDirectory _directory = new();

    // Without credentials, the S3 client would ask the machine's metadata service for some.
    private readonly Dictionary<string, string> _environment = new(BucketServer.Credentials);

    [Fact]
    public Task Backup_in_a_folder_is_written_verified_and_restored() =>
        RunDrillAsync(Directory.CreateDirectory(_directory["backups"]).FullName);

    [BucketTheory]
    [InlineData("minio")]
    [InlineData("azurite")]
    [Trait("Category", ProcessGroup.Category)]
    public async Task Backup_in_a_bucket_is_written_verified_and_restored(string kind)
    {
        using var server = BucketServer.Of(kind);
        var url = server.UrlOf($"{await server.CreateBucketAsync()}/shop");

        await RunDrillAsync(url);

        // The credentials belong to a process, so these need one of their own.
        var tool = Path.Combine(Documentation.RepositoryFiles.OutputOf("Raft.Tool"), "raftctl.dll");
        var manual = StoreUrl.Parse("url", url).Append("manual.raftbackup").ToString();
        var start = new System.Diagnostics.ProcessStartInfo("dotnet", [tool, "backup", "verify", manual])
        {
            RedirectStandardError = true,
            Environment = { ["AWS_SECRET_ACCESS_KEY"] = "d3Jvbmc=", ["AZURE_STORAGE_KEY"] = "d3Jvbmc=" },
        };
        using var denied = Spawner.Start(start);
        Assert.Matches("^.*failed to .*: access is denied .*\n$", await denied.StandardError.ReadToEndAsync());
    }

    [Fact]
    public async Task Restore_is_undone_by_the_command_that_it_prints_until_an_erasure()
    {
        var file = _directory["monday.raftbackup"];
        await using var server = await StartAsync();
        await NotesOf(server).SetAsync("order", "monday");
        await RunAsync("backup", "create", file);
        await NotesOf(server).SetAsync("order", "tuesday");

        var (_, output, _) = await HostCommands.RunAsync(_environment, "backup", "restore", file, "--yes");
        Assert.Equal("monday", (await NotesOf(server).GetAsync("order"))?.Value);
        var saved = output.Split("  raftctl backup restore ")[1].Split(" --yes")[0].Trim('\'');
        (_, output, _) = await HostCommands.RunAsync(_environment, "backup", "restore", file, "--yes");
        Assert.Contains(saved, output.Split("an earlier file: ")[1], StringComparison.Ordinal);
        await RunAsync("backup", "restore", saved, "--yes");
        Assert.Equal("tuesday", (await NotesOf(server).GetAsync("order"))?.Value);

        await RunAsync("replica", "erase");
        Assert.False(File.Exists(saved));
    }

    [Fact]
    public async Task Old_saved_states_are_deleted_only_once_a_restore_has_succeeded()
    {
        var file = _directory["monday.raftbackup"];
        await using var server = await StartAsync();
        await NotesOf(server).SetAsync("order", "monday");
        await RunAsync("backup", "create", file);
        var backups = server.Services.GetRequiredService<BackupClient>();
        await using var stream = File.OpenRead(file);
        var folder = Path.GetDirectoryName((await backups.RestoreAsync(stream)).Groups[0].Replaced!.Path)!;
        var old = Enumerable.Range(8, 3).Select(days => ReplacedStates.NameAt(DateTimeOffset.UtcNow.AddDays(-days))).ToList();
        old.ForEach(name => File.Copy(file, Path.Combine(folder, name)));

        await RefuseAsync("add --yes", "backup", "restore", Path.Combine(folder, old[^1]));
        await RunAsync("backup", "restore", Path.Combine(folder, old[^1]), "--yes");

        Assert.Equal([old[0]], old.FindAll(name => File.Exists(Path.Combine(folder, name))));
    }

    [Fact]
    public async Task Restore_that_cannot_save_the_state_changes_nothing_unless_told_to_give_it_up()
    {
        var file = _directory["monday.raftbackup"];
        await using var server = await StartAsync();
        await NotesOf(server).SetAsync("order", "monday");
        await RunAsync("backup", "create", file);
        await NotesOf(server).SetAsync("order", "tuesday");
        foreach (var directory in Directory.GetDirectories(_directory["data"]).SelectMany(Directory.GetDirectories))
        {
            await File.WriteAllTextAsync(Path.Combine(directory, "quarantine"), "no directory");
        }

        await RefuseAsync("add --no-save", "backup", "restore", file, "--yes");
        Assert.Equal("tuesday", (await NotesOf(server).GetAsync("order"))?.Value);
        await RunAsync("backup", "restore", file, "--yes", "--no-save");
        Assert.Equal("monday", (await NotesOf(server).GetAsync("order"))?.Value);
    }

    [Fact]
    public async Task Backup_of_another_cluster_replaces_data_only_if_the_target_is_named()
    {
        var file = _directory["staging.raftbackup"];
        await using (var staging = await StartAsync())
        {
            await NotesOf(staging).SetAsync("order", "test");
            await RunAsync("backup", "create", file);
            await staging.StopAsync();
        }

        Directory.Delete(_directory["data"], recursive: true);
        await using var production = await StartAsync();
        await NotesOf(production).SetAsync("order", "real");

        await RefuseAsync("add --replace ", "backup", "restore", file, "--yes", "--replace", new string('0', 32));
        var (_, _, error) = await HostCommands.RunAsync(_environment, "backup", "restore", file, "--yes");
        Assert.Equal("real", (await NotesOf(production).GetAsync("order"))?.Value);
        await RunAsync("backup", "restore", file, "--yes", "--replace", error.Split("--replace ")[1].Split(' ')[0]);
        Assert.Equal("test", (await NotesOf(production).GetAsync("order"))?.Value);

        static IReplicatedDictionary<string, string> NotesOf(WebApplication app) =>
            app.Services.GetRequiredService<IReplicatedDictionary<string, string>>();
    }

    [Fact]
    public async Task Client_writes_and_restores_encrypted_backups_and_refuses_others()
    {
        _environment["Raft__Backup__EncryptionKeyFile"] = _directory["keys"];
        await File.WriteAllLinesAsync(_directory["keys"], [NewKey, OldKey]);
        await using var app = await StartAsync();
        var backups = app.Services.GetRequiredService<RaftRuntime>().Backups;
        using var stream = new MemoryStream();
        await NotesOf(app).SetAsync("note", "good");
        await backups.WriteAsync(stream);
        await backups.WriteAsync(_directory["file"]);
        await NotesOf(app).SetAsync("note", "bad");

        foreach (var bytes in new[] { stream.ToArray(), await File.ReadAllBytesAsync(_directory["file"]) })
        {
            await BackupClient.VerifyEncryptedAsync(new MemoryStream(bytes), NewKey);
            await Assert.ThrowsAsync<InvalidDataException>(() => BackupClient.VerifyAsync(new MemoryStream(bytes)));
        }

        var plain = new MemoryStream(await DownloadAsync());
        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => backups.RestoreAsync(plain));
        Assert.Contains("not encrypted", refusal.Message);
        stream.Position = 0;
        await backups.RestoreAsync(stream);
        Assert.Equal("good", await ReadNoteAsync(app));
    }

    [Fact]
    public async Task Cluster_with_a_key_lets_the_command_line_write_an_unencrypted_backup_only_on_request()
    {
        _environment["Raft__Backup__Url"] = Directory.CreateDirectory(_directory["store"]).FullName;
        _environment[KeyVariable] = OldKey;
        await using var app = await StartAsync();
        await NotesOf(app).SetAsync("note", "good");
        _environment.Remove(KeyVariable);

        await RefuseAsync("--key-file", "backup", "create", _directory["file"]);
        await RefuseAsync("--key-file", "backup", "create", _directory["file"], "--allow-unencrypted");
        await RefuseAsync("--key-file", "archive", "export", _directory["file"], "--latest");

        Assert.Empty(Directory.GetFiles(_directory.Path));
        Assert.Contains("not encrypted", await RunAsync("backup", "create", _directory["file"], "--unencrypted"));
    }

    [Fact]
    public async Task Cluster_with_a_key_lets_a_client_write_an_unencrypted_backup_only_on_request()
    {
        _environment[KeyVariable] = OldKey;
        await using var app = await StartAsync();
        await NotesOf(app).SetAsync("note", "good");
        using var stream = new MemoryStream();

        var refusal = await Assert.ThrowsAsync<BackupException>(() => WriteAsync(key: string.Empty));

        Assert.Contains("the cluster has an encryption key", refusal.Message);
        Assert.Equal(0, stream.Length);
        await WriteAsync("none");
        await BackupClient.VerifyAsync(new MemoryStream(stream.ToArray()));

        async Task WriteAsync(string key)
        {
            await using var client = RaftRuntime.Start(
                static raft => raft.AddHocon("akka.loglevel = OFF").AddDictionary<string, string>("notes"),
                Hosting.RaftConfigurationTests.Of(
                    "ClientOnly=true", "Address=127.0.0.1:0", $"Servers={_environment["Raft__Servers"]}",
                    $"Backup:EncryptionKey={key}"));
            await client.Backups.WriteAsync(stream);
        }
    }

    [Fact]
    public async Task Bucket_without_a_key_is_refused()
    {
        var url = $"s3://bucket/name?endpoint=http://127.0.0.1:{HostGroup.FreePorts(1)[0]}";
        _environment["Raft__Backup__Url"] = url;
        _environment["Raft__Backup__AllowUnencrypted"] = "true";

        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(StartAsync);
        var (code, _, error) = await HostCommands.RunAsync(_environment, "backup", "create", url);

        Assert.Matches("^Raft:Backup:EncryptionKey = '': the bucket .* set this to none", refusal.Message);
        Assert.Equal(ExitCode.Usage, code);
        Assert.Contains("would reach the bucket unencrypted", error);
    }

    [Fact]
    public async Task Unreachable_bucket_does_not_keep_a_group_from_serving_once_it_may_start_empty()
    {
        _environment["Raft__Backup__Url"] = $"s3://bucket?endpoint=http://127.0.0.1:{HostGroup.FreePorts(1)[0]}";
        _environment[KeyVariable] = "none";
        await using var app = await StartAsync();
        await RunAsync("init", "--ignore-archive", "--force");

        await NotesOf(app).SetAsync("note", "good");

        Assert.Equal("good", await ReadNoteAsync(app));
    }

    public void Dispose() => _directory.Dispose();

    private static IReplicatedDictionary<string, string> NotesOf(WebApplication app) =>
        app.Services.GetRequiredService<RaftRuntime>().GetDictionary<string, string>("notes");

    private static async Task<string?> ReadNoteAsync(WebApplication app) => (await NotesOf(app).GetAsync("note"))?.Value;

    /// <summary>Returns the key of any base below a folder; null if there is none.</summary>
    private static async Task<string?> FindBaseAsync(IObjectStore store, string folder)
    {
        foreach (var listed in await store.ListAsync(folder, default))
        {
            var key = $"{folder}/{listed.Name}";
            var found = listed.IsFolder ? await FindBaseAsync(store, key) : key;
            if (found is not null && found.EndsWith(".base", StringComparison.Ordinal))
            {
                return found;
            }
        }

        return null;
    }

    private async Task RunDrillAsync(string location)
    {
        var url = StoreUrl.Parse("url", location);
        using var store = url.Open();
        _environment["Raft__Backup__Url"] = location;
        _environment[KeyVariable] = OldKey;
        await using var app = await StartAsync();
        await NotesOf(app).SetAsync("note", "good");
        var archived = await Poll.ReadUntilAsync(() => FindBaseAsync(store, "archive"), static key => key is not null);
        var manual = UrlOf("manual.raftbackup");
        Assert.Contains("verified; encrypted", await RunAsync("backup", "create", manual));
        await RefuseAsync("already exists", "backup", "create", manual);
        await RunAsync("backup", "verify", UrlOf(archived!));
        await RefuseAsync("has no rows", "table", "export", "--backup", UrlOf(archived!));
        Assert.DoesNotContain(OldKey, await RunAsync("debug", "settings"));

        await NotesOf(app).SetAsync("note", "bad");
        var good = await store.GetAsync("manual.raftbackup");
        await store.PutAsync("cut", good[..^1]);
        await store.PutAsync("damaged", [.. good[..60], (byte)~good[60], .. good[61..]]);
        await store.PutAsync("foreign", "<html>Welcome</html>"u8.ToArray());
        await store.PutAsync("plain", await DownloadAsync());
        await RefuseToReadAsync("cut", "truncated");
        await RefuseToReadAsync("damaged", "damaged");
        await RefuseToReadAsync("foreign", "not a backup");
        await RefuseToReadAsync("missing", url.IsLocal ? "Could not find" : "does not exist");
        await RefuseToReadAsync("plain", "--allow-unencrypted");
        await RunAsync("backup", "verify", UrlOf("plain"), "--allow-unencrypted");
        _environment[KeyVariable] = NewKey;
        await RefuseToReadAsync("manual.raftbackup", "encrypted with the key of ID");
        _environment.Remove(KeyVariable);
        await RefuseToReadAsync("manual.raftbackup", "has no key");
        Assert.Equal("bad", await ReadNoteAsync(app));

        await File.WriteAllLinesAsync(_directory["keys"], [NewKey, OldKey]);
        await RunAsync("backup", "restore", manual, "--key-file", _directory["keys"], "--yes");
        Assert.Equal("good", await ReadNoteAsync(app));

        string UrlOf(string key) => url.Append(key).ToString();

        async Task RefuseToReadAsync(string key, string reason)
        {
            await RefuseAsync(reason, "backup", "verify", UrlOf(key));
            await RefuseAsync(reason, "backup", "restore", UrlOf(key), "--yes");
            await RefuseAsync(reason, "table", "export", "--backup", UrlOf(key));
        }
    }

    private async Task<byte[]> DownloadAsync()
    {
        using var http = new HttpClient { DefaultRequestHeaders = { { "X-Raft-Accept-Unencrypted", "true" } } };
        using var response = await http.PostAsync(new Uri($"{_environment["RAFT_URL"]}/backup"), content: null);
        return await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync();
    }

    private Task<string> RunAsync(params string[] arguments) => HostCommands.AssertSuccessAsync(_environment, arguments);

    private Task RefuseAsync(string reason, params string[] arguments) =>
        HostCommands.AssertFailureAsync(_environment, reason, arguments);

    private async Task<WebApplication> StartAsync()
    {
        _environment["Raft__ServerId"] = "n1";
        _environment["Raft__Servers"] = $"n1@127.0.0.1:{HostGroup.FreePorts(1)[0]}";
        _environment["Raft__Storage__Directory"] = _directory["data"];
        var builder = WebApplication.CreateBuilder(["--environment=Development", "--urls=http://127.0.0.1:0"]);
        builder.Configuration.AddInMemoryCollection(
            _environment.Select(static one => KeyValuePair.Create(one.Key.Replace("__", ":"), (string?)one.Value)));
        builder.Logging.ClearProviders();
        builder.Services.AddRaft(static raft => raft
            .AddDictionary<string, string>("notes")
            .ConfigureClients(static client => client with { Timeout = TimeSpan.FromMinutes(1) }));
        var app = builder.Build();
        app.MapRaft();
        await app.StartAsync();
        _environment["RAFT_URL"] = $"{app.Urls.First()}/raft";
        return app;
    }
}
