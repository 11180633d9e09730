using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Raft.Actors.Serialization;
using Raft.Actors.Snapshots;
using Raft.AspNetCore.Requests;
using Raft.Partitions.State;
using Raft.Tests.Host;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Snapshots;

/// <summary>Tests snapshot export and import over HTTP, including the errors for invalid files.</summary>
public sealed class HttpSnapshotTests : IDisposable
{
    private static readonly byte[] Content = [.. Enumerable.Range(0, 200_000).Select(static i => (byte)(i * 31))];

    private static readonly SnapshotDescriptor Descriptor = new(
        130, 3, new Configuration([new Server(new ServerId("n1"), "akka.tcp://raft@127.0.0.1:4053")]), 1, Content.Length,
        Crc32C.Of(Content));

    private readonly TemporaryDirectory _directory = new();

    private string FileName => _directory["kv.raftsnap"];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Exported_snapshot_can_be_imported()
    {
        var group = new RestoringGroup();
        await using var fixture = await HttpApiFixture.StartAsync(group.Respond);

        var (code, output, error) = await RunAsync(fixture, "export", FileName);
        Assert.Equal((0, string.Empty), (code, error));
        Assert.Contains("entry 130", output, StringComparison.Ordinal);
        Assert.Equal((0, string.Empty), await ImportAsync(fixture));

        Assert.Equal(Content, group.Restored);
        Assert.Equal([FileName], Directory.GetFiles(_directory.Path));
    }

    [Fact]
    public async Task Export_from_a_lagging_server_waits_for_a_snapshot_of_the_commit_index()
    {
        var group = new RestoringGroup();
        var (polls, snapshot) = (0, 100L);
        await using var fixture = await HttpApiFixture.StartAsync(request => request switch
        {
            GetStatus => HttpApiFixture.Status with { LastApplied = ++polls < 3 ? 120 : 130, Snapshot = new(snapshot, 3, 1) },
            TakeSnapshot when polls == 3 => new SnapshotNotTaken("one is under way"),
            TakeSnapshot => new SnapshotTaken(snapshot = polls < 3 ? 120 : 130, 3, 1),
            ReadSnapshot => (SnapshotChunkRead)group.Respond(request)! with { Content = Descriptor with { Index = snapshot } },
            _ => group.Respond(request),
        });

        var (code, output, error) = await RunAsync(fixture, "export", FileName);

        Assert.Equal((0, string.Empty), (code, error));
        Assert.Contains("entry 130", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Export_fails_when_the_snapshot_fails_unless_stale_data_is_allowed()
    {
        await using var fixture = await HttpApiFixture.StartAsync(static request => request switch
        {
            GetStatus => HttpApiFixture.Status with { LastApplied = 200, Snapshot = new(130, 3, 1) },
            VerifyLeader => new LeaderVerified(3, 200),
            TakeSnapshot => new SnapshotNotTaken("the disk is full"),
            _ => new RestoringGroup().Respond(request),
        });

        var (code, _, error) = await RunAsync(fixture, "export", FileName);

        Assert.Equal(1, code);
        Assert.Contains("the disk is full", error, StringComparison.Ordinal);
        Assert.Equal(0, (await RunAsync(fixture, "export", FileName, "--stale")).Code);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("there is nothing here; open / in a browser")]
    public async Task Export_from_a_server_without_the_export_endpoint_suggests_the_stale_option(string? notFoundBody)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var server = builder.Build();
        server.Map("/health/live", static live => live.Run(static context => context.Response.WriteAsJsonAsync(true)));
        server.Run(context =>
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return notFoundBody is null ? Task.CompletedTask : context.Response.WriteAsJsonAsync(new { Error = notFoundBody });
        });
        await server.StartAsync();

        var (code, _, error) = await HostCommands.RunAsync("snapshot", "export", FileName, "--url", server.Urls.Single());

        Assert.Equal(1, code);
        Assert.Contains("--stale", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Export_does_not_overwrite_an_existing_file()
    {
        await using var fixture = await HttpApiFixture.StartAsync(new RestoringGroup().Respond);
        await File.WriteAllTextAsync(FileName, "mine");

        Assert.Equal(1, (await RunAsync(fixture, "export", FileName)).Code);

        Assert.Equal("mine", await File.ReadAllTextAsync(FileName));
    }

    [Fact]
    public async Task Download_returns_404_when_there_is_no_snapshot()
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            static _ => new SnapshotNotFound("this server has no snapshot yet"));

        using var response = await fixture.Client.GetAsync("/snapshots/latest");

        Assert.Equal(HttpStatusCode.NotFound, response.StatusCode);
    }

    [Fact]
    public async Task Export_that_fails_midway_leaves_no_file()
    {
        await using var fixture = await HttpApiFixture.StartAsync(static request => request switch
        {
            ReadSnapshot { Offset: > 100_000 } => new SnapshotNotFound("the disk is gone"),
            _ => new RestoringGroup().Respond(request),
        });

        var (code, _, error) = await RunAsync(fixture, "export", FileName);

        Assert.Equal(1, code);
        Assert.NotEmpty(error);
        Assert.Empty(Directory.GetFiles(_directory.Path));
    }

    /// <summary>Version 0.1.0 exported only the partition map of a partitioned group, without the data.</summary>
    [Fact]
    public async Task Verify_rejects_a_file_that_holds_only_a_partition_map()
    {
        var configuration = new Configuration(Descriptor.Configuration.Servers, new GroupIdentity(7), 1);
        var map = new MapMachine();
        map.OnConfiguration(1, configuration);
        using var snapshot = map.TakeSnapshot();
        byte[] content = [.. Content, .. snapshot.Blocks().Single().Span];
        var descriptor = new SnapshotDescriptor(130, 3, configuration, 1, content.Length, Crc32C.Of(content));
        await File.WriteAllBytesAsync(FileName, [.. SnapshotFile.Head(new SnapshotFileHead("notes", descriptor)), .. content]);

        var (code, _, error) = await HostCommands.RunAsync("snapshot", "verify", FileName);

        Assert.Equal(1, code);
        Assert.Contains("only the partition map of 'notes'", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_retries_each_restore_step_until_it_succeeds()
    {
        var group = new RestoringGroup();
        var steps = 0;
        await using var fixture = await HttpApiFixture.StartAsync(request => request is RestoreRequest && ++steps % 3 != 0
            ? steps % 3 == 1 ? new NotLeader(default, null) : new LeadershipLost(7, 3)
            : group.Respond(request));
        await WriteFileAsync();

        Assert.Equal((0, string.Empty), await ImportAsync(fixture));

        Assert.Equal(Content, group.Restored);
    }

    [Fact]
    public async Task Import_is_redirected_to_the_leader_in_redirect_mode()
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            _ => new NotLeader(new ServerId("n2"), "akka.tcp://raft@127.0.0.1:4054"),
            settings => settings with
            {
                WritesOnFollower = WritesOnFollower.Redirect,
                HttpAddresses = settings.HttpAddresses.Add("n2", new Uri("http://127.0.0.2:8081")),
            });
        await WriteFileAsync();

        using var response = await fixture.Client.PutAsync(
            "/snapshots/latest?from=kv", new ByteArrayContent(await File.ReadAllBytesAsync(FileName)));

        Assert.Equal(HttpStatusCode.TemporaryRedirect, response.StatusCode);
        Assert.Equal("http://127.0.0.2:8081/snapshots/latest?from=kv", response.Headers.Location!.OriginalString);
    }

    [Fact]
    public async Task Import_resumes_an_interrupted_restore()
    {
        var group = new RestoringGroup();
        group.Respond(new BeginRestore(Descriptor.Bytes, Descriptor.Checksum));
        group.Respond(new RestoreBlock(7, 0, Content.AsMemory(0, 70_001)));
        await using var fixture = await HttpApiFixture.StartAsync(group.Respond);
        await WriteFileAsync();

        Assert.Equal((0, string.Empty), await ImportAsync(fixture));

        Assert.Equal(Content, group.Restored);
    }

    [Theory]
    [InlineData("nonsense", "this is not a snapshot file")]
    [InlineData("empty", "truncated")]
    [InlineData("head", "header of the snapshot file is damaged")]
    [InlineData("content", "the content of the snapshot file is damaged")]
    [InlineData("short", "truncated")]
    [InlineData("long", "followed by extra data")]
    public async Task Import_rejects_a_damaged_file_with_the_reason(string damage, string expected)
    {
        var group = new RestoringGroup();
        await using var fixture = await HttpApiFixture.StartAsync(group.Respond);
        await WriteFileAsync();
        var bytes = await File.ReadAllBytesAsync(FileName);
        await File.WriteAllBytesAsync(FileName, damage switch
        {
            "nonsense" => [.. bytes.Reverse()],
            "empty" => [],
            "head" => Flip(bytes, 20),
            "content" => Flip(bytes, bytes.Length - 5),
            "short" => bytes[..^1],
            _ => [.. bytes, 0],
        });

        // The import command validates the file before uploading it. The server must also reject a direct upload.
        var (code, error) = await ImportAsync(fixture);
        Assert.Equal(1, code);
        Assert.Contains(expected, error, StringComparison.Ordinal);
        using var response = await fixture.Client.PutAsync(
            "/snapshots/latest", new ByteArrayContent(await File.ReadAllBytesAsync(FileName)));
        Assert.Equal(damage == "content" ? HttpStatusCode.Conflict : HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Equal(
            "notDone",
            JsonDocument.Parse(await response.Content.ReadAsStringAsync()).RootElement.GetProperty("outcome").GetString());
        Assert.Null(group.Restored);
    }

    [Fact]
    public async Task Import_from_another_group_requires_the_from_option()
    {
        var group = new RestoringGroup();
        await using var fixture = await HttpApiFixture.StartAsync(group.Respond);
        await WriteFileAsync("other");

        var (code, error) = await ImportAsync(fixture);
        Assert.Equal(1, code);
        Assert.Contains("belongs to group 'other'", error, StringComparison.Ordinal);
        Assert.Null(group.Restored);
        (code, error) = await ImportAsync(fixture, "--from", "third");
        Assert.Equal(1, code);
        Assert.Contains("the snapshot belongs to group 'other', but 'from' is 'third'", error, StringComparison.Ordinal);
        Assert.Null(group.Restored);
        Assert.Equal((0, string.Empty), await ImportAsync(fixture, "--from", "other"));

        Assert.Equal(Content, group.Restored);
    }

    /// <summary>
    /// Some servers may not support the snapshot's version yet, and their state machines would fail to restore it.
    /// </summary>
    [Fact]
    public async Task Import_rejects_a_state_machine_version_newer_than_that_of_the_group()
    {
        var group = new RestoringGroup { Version = 1 };
        await using var fixture = await HttpApiFixture.StartAsync(group.Respond);
        await WriteFileAsync(version: 2);

        var (code, error) = await ImportAsync(fixture);

        Assert.Equal(1, code);
        Assert.Contains(
            "the snapshot has state machine version 2, but this group is at version 1", error, StringComparison.Ordinal);
        Assert.Null(group.Restored);
        await WriteFileAsync(version: 1);
        Assert.Equal((0, string.Empty), await ImportAsync(fixture));
        Assert.Equal(Content, group.Restored);
    }

    [Fact]
    public async Task Import_from_another_group_with_the_same_name_requires_the_from_option()
    {
        var group = new RestoringGroup { Identity = new GroupIdentity(1) };
        await using var fixture = await HttpApiFixture.StartAsync(group.Respond);
        await WriteFileAsync(identity: new GroupIdentity(2));

        var (code, error) = await ImportAsync(fixture);
        Assert.Equal(1, code);
        Assert.Contains("a different group that is also named 'kv'", error, StringComparison.Ordinal);
        Assert.Null(group.Restored);
        Assert.Equal((0, string.Empty), await ImportAsync(fixture, "--from", "kv"));
        Assert.Equal(Content, group.Restored);

        group = new RestoringGroup { Identity = new GroupIdentity(2) };
        await using var same = await HttpApiFixture.StartAsync(group.Respond);
        Assert.Equal((0, string.Empty), await ImportAsync(same));
    }

    [Fact]
    public async Task Import_without_the_yes_option_is_a_dry_run()
    {
        var group = new RestoringGroup();
        await using var fixture = await HttpApiFixture.StartAsync(group.Respond);
        await WriteFileAsync();

        var (code, output, error) = await RunAsync(fixture, "import", FileName);

        Assert.Equal(1, code);
        Assert.Contains("would replace the state of the group", output, StringComparison.Ordinal);
        Assert.Contains("add --yes to proceed", error, StringComparison.Ordinal);
        Assert.Null(group.Restored);
    }

    [Fact]
    public async Task Import_reports_why_the_group_refused_the_restore()
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            static _ => new RestoreRefused("restore 7 is under way", Outcome.NotDone));
        await WriteFileAsync();

        var (code, error) = await ImportAsync(fixture);

        Assert.Equal(1, code);
        Assert.Contains("restore 7 is under way", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData]
    [InlineData("export")]
    [InlineData("import")]
    [InlineData("delete", "f")]
    [InlineData("export", "f", "--from", "g")]
    [InlineData("import", "f", "--url", "nonsense")]
    public Task Invalid_arguments_produce_a_usage_error(params string[] arguments) =>
        HostCommands.AssertUsageErrorAsync(["snapshot", .. arguments]);

    private static byte[] Flip(byte[] bytes, int at)
    {
        bytes[at] ^= 1;
        return bytes;
    }

    private async Task WriteFileAsync(string group = "kv", GroupIdentity identity = default, int version = 0)
    {
        var content = Descriptor with { Configuration = new Configuration(Descriptor.Configuration.Servers, identity, version) };
        await File.WriteAllBytesAsync(FileName, [.. SnapshotFile.Head(new SnapshotFileHead(group, content)), .. Content]);
    }

    private async Task<(int Code, string Error)> ImportAsync(HttpApiFixture fixture, params string[] options)
    {
        var (code, _, error) = await RunAsync(fixture, ["import", FileName, "--yes", .. options]);
        return (code, error);
    }

    private static Task<(int Code, string Output, string Error)> RunAsync(HttpApiFixture fixture, params string[] arguments) =>
        HostCommands.RunAsync(["snapshot", .. arguments, "--url", fixture.Client.BaseAddress!.ToString()]);

    /// <summary>A fake group that serves one snapshot and accepts a restore.</summary>
    private sealed class RestoringGroup
    {
        private readonly List<byte> _received = [];
        private BeginRestore? _begin;

        public byte[]? Restored { get; private set; }

        public GroupIdentity Identity { get; init; }

        public int Version { get; init; }

        public object? Respond(IRaftRequest request)
        {
            switch (request)
            {
                case GetStatus:
                    return new RaftStatus(
                        "kv", new ServerId("n1"), RaftRole.Leader, 2, default, default, null, 0, 0, 1, 0, 0, 0,
                        Configuration.Empty.WithStateMachineVersion(Version), 0, null, [])
                    {
                        Identity = Identity,
                        Snapshot = new(Descriptor.Index, Descriptor.Term, Descriptor.Bytes),
                    };
                case VerifyLeader:
                    return new LeaderVerified(Descriptor.Term, Descriptor.Index);
                case TakeSnapshot:
                    return new SnapshotNotTaken("nothing is new since the last one");
                case ReadSnapshot read:
                    return new SnapshotChunkRead(
                        7,
                        Descriptor,
                        read.Offset,
                        Content.AsMemory((int)read.Offset, Math.Min(30_000, Content.Length - (int)read.Offset)));
                case BeginRestore begin:
                    _begin = begin;
                    return new RestoreBegun(7, _received.Count);
                case RestoreBlock block:
                    if (block.Offset == _received.Count)
                    {
                        _received.AddRange(block.Bytes.Span);
                    }

                    return new RestoreBlockAccepted(7, _received.Count);
                case CompleteRestore when Crc32C.Of([.. _received]) != _begin!.Checksum:
                    return new RestoreRefused("its checksum is wrong", Outcome.NotDone);
                case CompleteRestore:
                    Restored = [.. _received];
                    return new SnapshotRestored(200, 3, Restored.Length);
                default:
                    return null;
            }
        }
    }
}
