using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Raft.AspNetCore;

namespace Raft.Tests.AspNetCore;

public sealed class PolicyAuthorizerTests
{
    [Fact]
    public async Task Policy_with_cookies_before_tokens_redirects_an_anonymous_user_to_the_login()
    {
        var services = new ServiceCollection().AddLogging();
        services.AddDataProtection().UseEphemeralDataProtectionProvider();
        services.AddAuthentication().AddCookie().AddBearerToken("Bearer");
        services.AddAuthorizationBuilder()
            .AddPolicy("staff", static policy => policy.RequireAuthenticatedUser().AddAuthenticationSchemes("Cookies", "Bearer"));
        await using var provider = services.BuildServiceProvider();
        var context = new DefaultHttpContext { RequestServices = provider };

        Assert.True(await new PolicyAuthorizer(provider, (Role.Read, "staff")).TryChallengeAsync(context));

        Assert.Equal(StatusCodes.Status302Found, context.Response.StatusCode);
    }
}
