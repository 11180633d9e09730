using Raft;

namespace Seats;

/// <summary>Stands in for a mail service. A message may arrive twice, so its ID names the file.</summary>
public sealed class Mailer(IConfiguration configuration) : IOutboxHandler<Ticket>
{
    public async Task HandleAsync(OutboxMessage<Ticket> message, CancellationToken cancellationToken)
    {
        var folder = Directory.CreateDirectory(configuration["MailFolder"] ?? "mail");
        var (seat, customer) = message.Body;
        await File.WriteAllTextAsync(Path.Combine(folder.FullName, message.Id), $"{seat} {customer}\n", cancellationToken);
    }
}
