using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.AspNetCore;

[Trait("Category", LongTest.Category)]
public sealed class DataProtectionStartTests
{
    [Theory]
    [InlineData("Production", false, false)]
    [InlineData("Staging", false, false)]
    [InlineData("Production", true, true)]
    [InlineData("Development", false, true)]
    public async Task Keys_are_stored_unencrypted_only_in_Development_or_by_choice(string environment, bool isChosen, bool starts)
    {
        var builder = TestApplication.CreateBuilder(environment);
        builder.Services.AddRaft(static raft => raft.UseTemporaryServer());
        builder.Services.AddDataProtection().PersistKeysToRaft()
            .AddKeyManagementOptions(keys => keys.XmlEncryptor = isChosen ? new NullXmlEncryptor() : null);
        await using var app = builder.Build();

        if (starts)
        {
            await app.StartAsync();
            var protector = app.Services.GetDataProtector("cookies");
            Assert.Equal("ann", protector.Unprotect(protector.Protect("ann")));
        }
        else
        {
            var refused = await Assert.ThrowsAsync<OptionsValidationException>(() => app.StartAsync());
            Assert.Contains("ProtectKeysWithCertificate", refused.Message, StringComparison.Ordinal);
        }
    }
}
