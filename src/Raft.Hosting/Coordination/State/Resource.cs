using Raft.Coordination.Messages;

namespace Raft.Coordination.State;

/// <summary>A resource that somebody holds.</summary>
/// <param name="Permits">How many may hold it at a time.</param>
/// <param name="Holders">Its holders, in the order of their tokens.</param>
/// <param name="Line">The waiting owners, the next one first. Nobody waits while a permit is free.</param>
internal sealed record Resource(int Permits, ImmutableArray<Holder> Holders, ImmutableArray<Claim> Line)
{
    public bool IsFree => Holders.IsEmpty;

    public bool HasRoom => Holders.Length < Permits;

    public static Resource Free(int permits) => new(permits, [], []);

    public Holder? HeldBy(Claim claim) => Holders.FirstOrDefault(holder => holder.Claim == claim);

    public bool IsWantedBy(string owner) =>
        Holders.Any(holder => holder.Claim.Owner == owner) || Line.Any(claim => claim.Owner == owner);

    public Resource Grant(Claim claim, long token) => this with { Holders = Holders.Add(new Holder(claim, token)) };

    /// <summary>Gives a holder another token.</summary>
    public Resource GrantAgain(Claim claim, long token) => this with
    {
        Holders = [.. Holders.RemoveAll(holder => holder.Claim == claim), HeldBy(claim)! with { Token = token }],
    };

    public Resource Queue(Claim claim) => this with { Line = Line.Add(claim) };

    /// <summary>A claim gives its permit to nobody, so that another one can be granted ahead of the line.</summary>
    public Resource Vacate(Claim ended) => this with { Holders = Holders.RemoveAll(holder => holder.Claim == ended) };

    public Resource Proclaim(long token, string value) => this with
    {
        Holders = [.. Holders.Select(holder => holder.Token == token ? holder with { Value = value } : holder)],
    };

    /// <summary>Some claims end, and the next in line move up.</summary>
    /// <param name="isOver">Which ones.</param>
    /// <param name="nextToken">Makes a token for each grant.</param>
    public Resource Without(Predicate<Claim> isOver, Func<long> nextToken)
    {
        var holders = Holders.RemoveAll(holder => isOver(holder.Claim)).ToBuilder();
        var line = Line.RemoveAll(isOver);
        var next = Math.Min(Permits - holders.Count, line.Length);
        for (var place = 0; place < next; place++)
        {
            holders.Add(new Holder(line[place], nextToken()));
        }

        return this with { Holders = holders.ToImmutable(), Line = line.RemoveRange(0, next) };
    }
}
