using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.TestKit;

namespace Raft.Tests.Documentation;

/// <summary>The timer and the outbox of docs/guide/state-machines.md, and the watch of docs/guide/tables.md.</summary>
public sealed class LibraryExample
{
    // docs/guide/state-machines.md: library
    public sealed record Borrow(string Book, string Reader) : IRaftCommand<bool>;

    public sealed record Return(string Book) : IRaftCommand;

    public sealed record LoanEnded(string Book) : IRaftCommand;

    public sealed record GetLoans : IRaftQuery<Dictionary<string, Loan>>;

    public sealed record Loan(string Reader, DateTimeOffset Since);

    public sealed record Reminder(string Reader, string Book);

    public sealed class Library : TypedStateMachine<Table<string, Loan>>
    {
        public Library()
        {
            Command<Borrow, bool>((borrow, context) =>
            {
                var loan = new Loan(borrow.Reader, context.Timestamp);
                if (!State.TryAdd(borrow.Book, loan))
                {
                    return false;
                }

                context.Schedule($"loan/{borrow.Book}", TimeSpan.FromMinutes(30), new LoanEnded(borrow.Book));
                return true;
            });
            Command<Return>((returned, context) =>
            {
                State.Remove(returned.Book);
                context.Cancel($"loan/{returned.Book}");
            });
            Command<LoanEnded>((ended, context) =>
            {
                // Any client can send a timer's command too, so check it like the others.
                if (State.TryGetValue(ended.Book, out var loan))
                {
                    context.Send(new Reminder(loan.Reader, ended.Book), orderingKey: loan.Reader);
                }
            });
            Query<GetLoans, Dictionary<string, Loan>>(_ => State.ToDictionary());
        }
    }

    // docs/guide/state-machines.md: handler
    public sealed class Mailer(IMailService mail) : IOutboxHandler<Reminder>
    {
        public Task HandleAsync(OutboxMessage<Reminder> message, CancellationToken cancellationToken) =>
            mail.SendAsync(message.Body.Reader, $"Please return {message.Body.Book}.", message.Id, cancellationToken);
    }

    // docs/guide/state-machines.md: end
    public interface IMailService
    {
        Task SendAsync(string to, string text, string idempotencyKey, CancellationToken cancellationToken);
    }

    // docs/guide/testing.md: timer test
    [Fact]
    public void A_reader_is_reminded_although_the_leader_dies()
    {
        var group = new RaftTestGroup(3, () => new Library());
        group.Apply(new Borrow("Emma", "ann"));
        group.Kill(group.Leader);
        group.Advance(TimeSpan.FromMinutes(31));
        Assert.Equal(new Reminder("ann", "Emma"), Assert.Single(group.GetDelivered<Reminder>()).Body);
    }

    // docs/guide/testing.md: end
    [Fact]
    public async Task A_host_sends_the_mail_and_serves_the_watch()
    {
        var mail = new MailService();
        var builder = new HostApplicationBuilder();
        builder.Services.AddSingleton<IMailService>(mail).AddRaft(static raft => raft.UseTemporaryServer());

        // docs/guide/state-machines.md: add handler
        builder.Services.AddRaft(raft => raft.AddGroup<Library>("library").AddOutboxHandler<Reminder, Mailer>());

        // docs/guide/state-machines.md: end
        using var host = builder.Build();
        await host.StartAsync();
        var library = host.Services.GetRequiredService<IRaftGroup>();
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var shown = Channel.CreateUnbounded<string>();
        var following = FollowAsync(library, loans => shown.Writer.TryWrite(string.Join(',', loans.Keys)), stop.Token);
        Assert.Equal(string.Empty, await shown.Reader.ReadAsync(stop.Token));

        await library.ApplyAsync(new Borrow("Emma", "ann"));
        await library.ApplyAsync(new LoanEnded("Emma"));
        await library.ApplyAsync(new Return("Emma"));

        Assert.Equal("Emma", await shown.Reader.ReadAsync(stop.Token));
        Assert.Equal(string.Empty, await shown.Reader.ReadAsync(stop.Token));
        Assert.Equal("ann: Please return Emma.", await mail.Sent.Task.WaitAsync(stop.Token));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => following);
        await host.StopAsync();
    }

    private static async Task FollowAsync(
        IRaftGroup library, Action<IReadOnlyDictionary<string, Loan>> show, CancellationToken stop)
    {
        // docs/guide/tables.md: watch
        await foreach (var update in library.FollowAsync<string, Loan>("State", cancellationToken: stop))
        {
            show(update.Rows);
        }

        // docs/guide/tables.md: end
    }
    private sealed class MailService : IMailService
    {
        public TaskCompletionSource<string> Sent { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task SendAsync(string to, string text, string idempotencyKey, CancellationToken cancellationToken)
        {
            Sent.TrySetResult($"{to}: {text}");
            return Task.CompletedTask;
        }
    }
}
