using System.Net;
using Raft.Host.Http;

namespace Raft.Tests.Host.Http;

/// <summary>Tests the per-client quota, which prevents one client from using all sessions.</summary>
public sealed class SessionQuotaTests
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);
    private static readonly IPAddress Client = IPAddress.Parse("10.0.0.1");
    private static readonly IPAddress Other = IPAddress.Parse("10.0.0.2");

    private readonly ManualTimeProvider _clock = new();
    private readonly SessionQuota _quota;

    public SessionQuotaTests() => _quota = new SessionQuota(2, Lifetime, _clock);

    [Fact]
    public void Each_client_has_a_separate_quota()
    {
        OpenSession(Client, 1);
        OpenSession(Client, 2);
        Assert.Null(_quota.TryReserve(Client));
        OpenSession(Other, 3);
    }

    [Fact]
    public void Closed_session_or_failed_registration_no_longer_counts_toward_the_quota()
    {
        OpenSession(Client, 1);
        _quota.Cancel(_quota.TryReserve(Client)!);
        OpenSession(Client, 2);
        Assert.Null(_quota.TryReserve(Client));
        _quota.OnClosed(1);
        _quota.OnClosed(1);
        _quota.OnClosed(77);
        OpenSession(Client, 3);
        Assert.Null(_quota.TryReserve(Client));
    }

    [Fact]
    public void Session_counts_toward_the_quota_until_it_has_been_idle_for_its_lifetime()
    {
        OpenSession(Client, 1);
        OpenSession(Client, 2);
        _clock.Advance(Lifetime);
        _quota.OnUsed(2);
        Assert.Null(_quota.TryReserve(Client));
        _clock.Advance(TimeSpan.FromSeconds(1));
        OpenSession(Client, 3);
        Assert.Null(_quota.TryReserve(Client));
    }

    [Fact]
    public void Registration_with_an_unknown_outcome_counts_for_a_full_session_lifetime()
    {
        Assert.NotNull(_quota.TryReserve(Client));
        Assert.NotNull(_quota.TryReserve(Client));
        Assert.Null(_quota.TryReserve(Client));
        _clock.Advance(Lifetime + TimeSpan.FromSeconds(1));
        Assert.NotNull(_quota.TryReserve(Client));
    }

    [Fact]
    public void Client_is_identified_by_its_IPv4_address_or_its_64_bit_IPv6_prefix()
    {
        Assert.Equal(SessionQuota.ClientOf(Client), SessionQuota.ClientOf(Client.MapToIPv6()));
        Assert.NotEqual(SessionQuota.ClientOf(Client), SessionQuota.ClientOf(Other));
        Assert.Equal(ClientOf("2001:db8:1:2::1"), ClientOf("2001:db8:1:2:ffff::9"));
        Assert.NotEqual(ClientOf("2001:db8:1:2::1"), ClientOf("2001:db8:1:3::1"));
    }

    private static string ClientOf(string address) => SessionQuota.ClientOf(IPAddress.Parse(address));

    private void OpenSession(IPAddress client, long session)
    {
        var reservation = _quota.TryReserve(client);
        Assert.NotNull(reservation);
        _quota.OnRegistered(reservation, session);
    }

    private sealed class ManualTimeProvider : TimeProvider
    {
        private long _now;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _now;

        public void Advance(TimeSpan time) => _now += time.Ticks;
    }
}
