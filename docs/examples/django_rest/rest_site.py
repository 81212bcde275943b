"""Django REST framework's throttle, and Simple JWT's rotation of tokens, as their manuals set them up.

With REDIS it has its cache there, and with DB its tables. As a program, it migrates and adds a user.
"""

import os

import django
from django.conf import settings

CACHE = {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": os.environ.get("REDIS", "")}
DATABASE = {"ENGINE": "django.db.backends.postgresql", "USER": "app", "NAME": "postgres"}
settings.configure(
    SECRET_KEY="only-for-this-test" * 3,
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    INSTALLED_APPS=[
        "django.contrib.auth",
        "django.contrib.contenttypes",
        "rest_framework_simplejwt.token_blacklist",
    ],
    CACHES={"default": CACHE},
    DATABASES={"default": {**DATABASE, "HOST": os.environ.get("DB", "")}},
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    SIMPLE_JWT={"ROTATE_REFRESH_TOKENS": True, "BLACKLIST_AFTER_ROTATION": True},
)
django.setup()

from django.contrib.auth.models import User
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.urls import path
from rest_framework.response import Response
from rest_framework.throttling import SimpleRateThrottle
from rest_framework.views import APIView
from rest_framework_simplejwt import views


class ThreeAnHour(SimpleRateThrottle):
    """Each caller may post three times."""

    rate = "3/hour"

    def get_cache_key(self, request, view):
        """Count by the caller in the path."""
        return f"throttle:{view.kwargs['caller']}"


class Post(APIView):
    """Does nothing but pass the throttle."""

    throttle_classes = [ThreeAnHour]

    def post(self, request, caller):
        """Admit the caller."""
        return Response(data=True)


urlpatterns = [
    path("post/<caller>", Post.as_view()),
    path("token/", views.token_obtain_pair),
    path("refresh/", views.token_refresh),
]
application = get_wsgi_application()

if __name__ == "__main__":
    call_command("migrate", verbosity=0)
    User.objects.create_user("ann", password="test")
