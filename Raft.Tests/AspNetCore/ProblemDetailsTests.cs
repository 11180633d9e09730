using System.Data;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Actors.Protocol.Payloads;
using Raft.AspNetCore;
using Raft.Collections;
using Raft.Hosting;
using Raft.Locks;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.AspNetCore;

public sealed class ProblemDetailsTests
{
    private const string Secret = "the secret";

    [Theory]
    [InlineData("Production")]
    [InlineData("Development")]
    public async Task Failure_has_its_status_and_shows_its_message_only_in_Development(string environment)
    {
        (RaftFailure Failure, int Status, string Outcome)[] cases =
        [
            (new DeadlineExceeded(RaftOutcome.NotDone, 1, Secret), 503, "notDone"),
            (new DeadlineExceeded(RaftOutcome.Unknown, 1, Secret), 504, "unknown"),
            (new Overloaded(1, TimeSpan.FromSeconds(1)), 503, "notDone"),
            (new InvalidRequest(Secret), 400, "notDone"),
            (new TooLarge(2, 1), 413, "notDone"),
            (new IdempotencyConflict(Secret, RaftOutcome.NotDone), 422, "notDone"),
            (new QuotaExceeded(1, 1, 1), 507, "notDone"),
            (new CommandFailed(typeof(ConstraintException).FullName!, Secret), 409, "notDone"),
            (new CommandFailed("System.NullReferenceException", Secret), 500, "notDone"),
            (new WrongResultType("A", "B", RaftOutcome.Done), 500, "done"),
        ];
        await using var app = TestApplication.CreateBuilder(environment).Build();
        app.UseRaftProblemDetails();
        app.MapGet("/{index}", IResult (int index) => throw new RaftRequestException(cases[index].Failure));
        await app.StartAsync();

        foreach (var (index, expected) in cases.Index())
        {
            var (status, body, retryAfter) = await app.GetAsync($"/{index}");

            Assert.Equal((expected.Status, expected.Outcome), (status, $"{body["outcome"]}"));
            Assert.Equal(status == 503, retryAfter is not null);
            Assert.Equal(environment == "Development", $"{body["detail"]}" == expected.Failure.Message);
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Handler_shows_a_listed_exception_and_hides_any_other()
    {
        var builder = TestApplication.CreateBuilder("Production");
        builder.Services.AddRaft(static raft => raft.AddGroup<Thrower>("thrower").UseTemporaryServer());
        await using var app = builder.Build();
        Assert.Throws<ArgumentException>(() => app.UseRaftProblemDetails(typeof(InvalidOperationException)));
        app.UseRaftProblemDetails(typeof(RejectedException));
        app.MapGet("/command/{isBug}", static (bool isBug, IRaftGroup group) => group.ApplyAsync(new Write(isBug)));
        app.MapGet("/query/{isBug}", static (bool isBug, IRaftGroup group) => group.ReadAsync(new Look(isBug)));
        await app.StartAsync();

        foreach (var kind in new[] { "command", "query" })
        {
            var rejection = await app.GetAsync($"/{kind}/false");
            var bug = await app.GetAsync($"/{kind}/true");

            Assert.Equal((422, "too much"), (rejection.Status, $"{rejection.Body["detail"]}"));
            Assert.Equal(500, bug.Status);
            Assert.DoesNotContain(Secret, $"{bug.Body}", StringComparison.Ordinal);
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Client_process_maps_exceptions_by_their_nearest_type_and_has_probes()
    {
        using var directory = new TemporaryDirectory();
        var address = $"Servers:n1=127.0.0.1:{HostGroup.FreePorts(1)[0]}";
        var hosting = TestApplication.CreateBuilder("Production", address, "ServerId=n1", $"Storage:Directory={directory.Path}");
        hosting.Services.AddRaft(static raft => raft.AddGroup<Thrower>("thrower"));
        await using var server = hosting.Build();
        var builder = TestApplication.CreateBuilder("Production", address, "ClientOnly=true", "Address=127.0.0.1:0");
        builder.Services.AddRaft(static raft => raft.AddGroup<Thrower>("thrower"));
        await using var app = builder.Build();
        app.UseRaftProblemDetails(static errors => errors
            .Map<RejectedException>(403)
            .Map<MissingException>(404, static (error, problem) => problem.Title = error.Get<string[]>("Names")[0]));
        app.MapRaft();
        app.MapGet("/derived", static (IRaftGroup group, CancellationToken stop) => group.ApplyAsync(new Write(false), stop));
        app.MapGet("/command", static (RaftClient group, CancellationToken stop) => group.ApplyAsync(new Fetch(), "key", stop));
        app.MapGet("/query", static (IRaftGroup group, CancellationToken stop) => group.ReadAsync(new Fetch(), stop));
        app.MapGet("/local", static IResult () => throw new MissingException("article"));
        await app.StartAsync();
        Assert.Equal(200, (await app.GetAsync("/raft/health/live")).Status);
        Assert.Equal(503, (await app.GetAsync("/raft/health/ready")).Status);

        await server.StartAsync();
        await Poll.UntilPassedAsync(async () => Assert.Equal(200, (await app.GetAsync("/raft/health/ready")).Status));

        Assert.Equal(403, (await app.GetAsync("/derived")).Status);
        foreach (var path in new[] { "/command", "/query", "/local" })
        {
            var (status, body, _) = await app.GetAsync(path);
            Assert.Equal((404, "article", "not found"), (status, $"{body["title"]}", $"{body["detail"]}"));
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Bad_cursor_is_the_callers_error()
    {
        var builder = TestApplication.CreateBuilder("Production");
        builder.Services.AddRaft(static raft => raft.AddGroup<Pager>("pager").UseTemporaryServer());
        await using var app = builder.Build();
        app.UseRaftProblemDetails();
        app.MapGet("/{cursor}", static (string cursor, IRaftGroup group) => group.ReadAsync(new CountPage(cursor)));
        await app.StartAsync();

        foreach (var cursor in new[] { "junk", "a", "%21", "AAAAAAAAAAAAAAAAAAAAAB" })
        {
            var (status, body, _) = await app.GetAsync($"/{cursor}");

            Assert.Equal(400, status);
            Assert.Contains("cursor is malformed", $"{body["detail"]}", StringComparison.Ordinal);
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Request_is_not_done_only_if_none_of_its_commands_has_changed_data()
    {
        var builder = TestApplication.CreateBuilder("Production");
        builder.Services.AddRaft(static raft =>
            raft.AddGroup<Thrower>("thrower").AddDictionary<string, long>("numbers").AddLocks().UseTemporaryServer());
        await using var app = builder.Build();
        var numbers = app.Services.GetRequiredService<IReplicatedDictionary<string, long>>();
        var locks = app.Services.GetRequiredService<CoordinationClient>();
        var thrower = app.Services.GetRequiredService<RaftRuntime>().GetClient("thrower");
        ReplicatedRateLimiterOptions limit = new() { PermitLimit = 9, Window = TimeSpan.FromDays(1), RefusesDuringOutage = true };
        (string Name, Func<Task> First, bool HasChanged)[] cases =
        [
            ("write", () => numbers.SetAsync("a", 1), true),
            ("write in a task", () => Task.Run(() => numbers.IncrementAsync("a", 1)), true),
            ("counter", () => locks.AddAsync("a", 1), true),
            ("read", () => numbers.GetAsync("a"), false),
            ("failed condition", () => numbers.TryAddAsync("a", 1), false),
            ("overflow", () => Assert.ThrowsAsync<OverflowException>(() => numbers.IncrementAsync("a", long.MaxValue)), false),
            ("rejection", () => Assert.ThrowsAsync<RaftRequestException>(() => thrower.ApplyAsync(new Write(false))), false),
            ("permit", () => new ReplicatedRateLimiter(numbers, "ann", limit).AcquireAsync().AsTask(), false),
            ("lock", async () => await (await locks.AcquireAsync("a", TimeSpan.FromMinutes(1)))!.DisposeAsync(), false),
        ];
        app.UseRaftProblemDetails(typeof(RejectedException));
        app.MapGet("/{index}/{next}", async (int index, string next) =>
        {
            await cases[index].First();
            await (next == "rejected" ? thrower.ApplyAsync(new Write(false)) : throw new RaftRequestException(
                next == "invalid" ? new InvalidRequest(Secret) : new DeadlineExceeded(RaftOutcome.NotDone, 1, Secret)));
        });
        await app.StartAsync();

        foreach (var (index, (name, _, hasChanged)) in cases.Index())
        {
            foreach (var (next, alone, later) in new[] { ("silent", 503, 504), ("invalid", 400, 504), ("rejected", 422, 422) })
            {
                var (status, body, retryAfter) = await app.GetAsync($"/{index}/{next}");

                Assert.Equal(
                    (name, hasChanged ? later : alone, hasChanged ? "unknown" : "notDone"),
                    (name, status, $"{body["outcome"]}"));
                Assert.Equal(status == 503, retryAfter is not null);
            }
        }
    }

    [Fact]
    public async Task Properties_of_an_unmapped_exception_are_not_read()
    {
        var errors = new RaftErrorMap { CoversEndpoints = true }.Map<RejectedException>(403);
        var middleware = new ProblemDetailsMiddleware(errors, isDevelopment: false, NullLogger.Instance);

        var thrown = await Assert.ThrowsAsync<LazyException>(
            () => middleware.InvokeAsync(new DefaultHttpContext(), static _ => throw new LazyException()));

        Assert.Equal(0, thrown.ItemsRead);
    }

    [Fact]
    public void Long_sequence_of_an_exception_is_not_read_to_its_end()
    {
        var thrown = new LazyException();

        var details = ExceptionDetails.Parse(ExceptionDetails.Serialize(thrown));

        Assert.Equal(nameof(LazyException.ItemsRead), Assert.Single(details.Properties).Key);
        Assert.InRange(thrown.ItemsRead, 1, 50_000);
    }

    public sealed class LazyException : Exception
    {
        public int ItemsRead { get; private set; }

        public IEnumerable<int> Items => Enumerable.Range(0, 100_000).Select(_ => ++ItemsRead);
    }

    public sealed class MissingException(string name) : RejectedException("not found")
    {
        public IReadOnlyList<string> Names => [name];

        public string TooLong => name.PadRight(5000);

        public char Throwing => name[99];
    }

    /// <summary>Its result throws only when it is enumerated.</summary>
    public sealed record Fetch : IRaftCommand<IEnumerable<long>>, IRaftQuery<IEnumerable<long>>;

    public class RejectedException(string message) : Exception(message);

    public sealed class TooMuchException<T>() : RejectedException("too much");

    public sealed record Write(bool IsBug) : IRaftCommand<long>;

    public sealed record Look(bool IsBug) : IRaftQuery<long>;

    public sealed record CountPage(string Cursor) : IRaftQuery<int>;

    public sealed class Pager : TypedStateMachine<Table<int, string>>
    {
        public Pager() => Query<CountPage, int>(count => State.Page(count.Cursor, limit: 1).Rows.Count);
    }

    public sealed class Thrower : TypedStateMachine<long>
    {
        public Thrower()
        {
            Command<Write, long>(static write => Throw(write.IsBug));
            Query<Look, long>(static look => Throw(look.IsBug));
            var lazy = Enumerable.Range(0, 1).Select(static long (_) => throw new MissingException("article"));
            Command<Fetch, IEnumerable<long>>(_ => lazy);
            Query<Fetch, IEnumerable<long>>(_ => lazy);
        }

        private static long Throw(bool isBug) =>
            throw (isBug ? new InvalidOperationException(Secret) : new TooMuchException<long>());
    }
}
