using System.Data;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Raft.Hosting;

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
    [Trait("Category", Infrastructure.LongTest.Category)]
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

    public class RejectedException(string message) : Exception(message);

    public sealed class TooMuchException<T>() : RejectedException("too much");

    public sealed record Write(bool IsBug) : IRaftCommand<long>;

    public sealed record Look(bool IsBug) : IRaftQuery<long>;

    public sealed class Thrower : TypedStateMachine<long>
    {
        public Thrower()
        {
            Command<Write, long>(static write => Throw(write.IsBug));
            Query<Look, long>(static look => Throw(look.IsBug));
        }

        private static long Throw(bool isBug) =>
            throw (isBug ? new InvalidOperationException(Secret) : new TooMuchException<long>());
    }
}
